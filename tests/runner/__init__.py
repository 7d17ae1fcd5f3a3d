"""What is behind tests/run. It uses the standard library only, because it installs everything else."""
