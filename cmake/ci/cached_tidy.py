# SPDX-License-Identifier: Apache-2.0
"""Runs clang-tidy on each file that has not yet passed with the same inputs.

A file's inputs are its text, every header that it reads, its compile command,
.clang-tidy, and the version and arguments of clang-tidy. A record in the cache
names the headers of one pass. A missing or damaged record only causes a run.
"""

import argparse
import contextlib
import functools
import hashlib
import json
import re
import subprocess
import sys
import tempfile
import time
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path

UNUSED_RECORD_SECONDS = 30 * 24 * 3600


def digest(*parts: str) -> str:
    return hashlib.sha256("\0".join(parts).encode()).hexdigest()


@functools.cache
def digest_of_file(path: str) -> str:
    return hashlib.sha256(Path(path).read_bytes()).hexdigest()


def read_dependencies(path: Path) -> list[str]:
    """Returns the files on which the rule in a makefile depends."""
    words = re.findall(r"(?:\\.|[^\s\\])+", path.read_text().partition(": ")[2])
    return [re.sub(r"\\(.)", r"\1", word) for word in words]


class Linter:
    def __init__(self, command: list[str], build: Path, cache: Path) -> None:
        self.command = [*command, "-p", str(build)]
        self.cache = cache
        self.started = time.time()
        self.flags = {
            Path(entry["file"]).resolve(): entry["command"].partition(" -o ")[0]
            for entry in json.loads((build / "compile_commands.json").read_text())
        }
        # A file without a compile command borrows that of any other file.
        self.all_flags = digest(*sorted(set(self.flags.values())))
        version = subprocess.check_output([command[0], "--version"], text=True)
        self.settings = digest(
            *self.command,
            re.sub(r"Host CPU.*", "", version),
            digest_of_file(".clang-tidy"),
            digest_of_file(__file__),
        )

    def record_of(self, file: str) -> Path:
        path = Path(file).resolve()
        flags = self.flags.get(path, self.all_flags)
        return self.cache / digest(
            self.settings, flags, str(path), digest_of_file(file)
        )

    def has_passed(self, file: str) -> bool:
        try:
            record = self.record_of(file)
            recorded, *inputs = record.read_text().splitlines()
            record.touch()
            return recorded == digest(record.name, *map(digest_of_file, inputs))
        except (OSError, ValueError):
            return False

    def remember(self, file: str, inputs: list[str]) -> None:
        # A precompiled header differs in each build. Its sources are listed too.
        inputs = [name for name in inputs if not name.endswith(".pch")]
        record = self.record_of(file)
        lines = [digest(record.name, *map(digest_of_file, inputs)), *inputs]
        # clang-tidy may not have seen an edit that was made during this run.
        if all(Path(name).stat().st_mtime < self.started for name in inputs):
            self.cache.mkdir(parents=True, exist_ok=True)
            record.write_text("\n".join(lines))

    def check(self, file: str) -> bool:
        with tempfile.TemporaryDirectory() as folder:
            rule = Path(folder, "rule")
            listing = f"--extra-arg=-Wp,-MD,{rule}"
            if subprocess.call([*self.command, listing, file]) != 0:
                return False
            inputs = read_dependencies(rule)
        with contextlib.suppress(OSError):
            self.remember(file, inputs)
        return True

    def forget_unused_records(self) -> None:
        with contextlib.suppress(OSError):
            for record in self.cache.iterdir():
                if record.stat().st_mtime < self.started - UNUSED_RECORD_SECONDS:
                    record.unlink()


def main() -> int:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--build", type=Path, required=True)
    parser.add_argument("--cache", type=Path, required=True)
    parser.add_argument("--jobs", type=int, default=1)
    parser.add_argument("--files", nargs="*", required=True)
    parser.add_argument("command", nargs="+", help="clang-tidy and its arguments")
    args = parser.parse_args()

    linter = Linter(args.command, args.build, args.cache)
    files = [file for file in args.files if not linter.has_passed(file)]
    print(f"{args.command[0]}: {len(files)} of {len(args.files)} files", flush=True)
    with ThreadPoolExecutor(args.jobs) as pool:
        passed = list(pool.map(linter.check, files))
    linter.forget_unused_records()
    return 0 if all(passed) else 1


if __name__ == "__main__":
    sys.exit(main())
