"""Keeps builds outside the clone: tests/builds.md. It uses the standard library only.

A target directory that clones share is not enough. Cargo judges a source file by its time, so it would compile a new
clone again, and would miss a change in a file with an old time. Tests have their source's path compiled in. And Cargo
never checks what it has built. So commands run in one `mirror` of the clone, whose files change only when their
content does, and an `inventory` has a checksum of everything that was built there.
"""
