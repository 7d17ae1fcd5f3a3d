"""The passes that the cache remembers: one small file for each, named by its key. It does not know what a key covers."""

import json
import os
import re
import time
from pathlib import Path

from .mirror import make_directory, remove

VERDICTS_MAX = 2000
"""About 25 gates in which every key differs."""


class Verdicts:
    """A key is 64 hexadecimal digits. Several processes may use one directory at the same time."""

    def __init__(self, directory: Path) -> None:
        """Raises OSError if the directory cannot be made."""
        self.directory = directory
        make_directory(directory)

    def find(self, key: str) -> str | None:
        """When and on which commit `key` passed, for people. None if it has not, or if its file is damaged."""
        try:
            stored = json.loads((self.directory / key).read_bytes())
            if stored["key"] != key:
                return None
            (self.directory / key).touch()
            return f"passed at {stored['time']} on {stored['commit']}"
        except (OSError, ValueError, LookupError, TypeError):
            return None

    def erase(self, key: str) -> None:
        """Raises OSError if a pass stays."""
        remove(self.directory / key)

    def add(self, key: str, name: str, commit: str) -> None:
        """Notes a pass, and keeps the `VERDICTS_MAX` that were used last. Lists the directory. May raise OSError."""
        now = time.strftime("%Y-%m-%dT%H:%M:%SZ", time.gmtime())
        (self.directory / key).write_text(json.dumps({"key": key, "name": name, "time": now, "commit": commit}))
        files = [file for file in self.directory.iterdir() if re.fullmatch("[0-9a-f]{64}", file.name)]
        for file in sorted(files, key=lambda file: os.lstat(file).st_mtime_ns)[:-VERDICTS_MAX]:
            remove(file)
