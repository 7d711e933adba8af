# SPDX-License-Identifier: Apache-2.0
"""Processes of examples/16_device_states, on loopback."""

import contextlib
import socket
import subprocess
import threading
import time
from collections.abc import Callable

_taken: set[int] = set()


def free_port() -> int:
    """Returns a port that is free now, as is the next one."""
    for _ in range(1000):
        with socket.socket() as first, socket.socket() as second:
            first.bind(("127.0.0.1", 0))
            port = int(first.getsockname()[1])
            with contextlib.suppress(OSError):
                second.bind(("127.0.0.1", port + 1))
                if not _taken & {port, port + 1}:
                    _taken.update((port, port + 1))
                    return port
    raise RuntimeError("no free port")


def until(what: str, holds: Callable[[], bool], seconds: float = 180) -> None:
    end = time.monotonic() + seconds
    while not holds():
        if time.monotonic() > end:
            raise TimeoutError(what)
        time.sleep(0.1)


class Process(contextlib.AbstractContextManager["Process"]):
    """A program that answers each line of its input with one line."""

    def __init__(self, *words: str) -> None:
        self.words = words
        self.lock = threading.Lock()
        self.start()

    def __exit__(self, *_: object) -> None:
        self.kill()

    def start(self) -> None:
        self.child = subprocess.Popen(
            self.words, stdin=subprocess.PIPE, stdout=subprocess.PIPE, bufsize=0
        )

    def kill(self) -> None:
        self.child.kill()
        self.child.wait()

    def stop(self) -> None:
        with self.lock:
            self.child.communicate(timeout=60)
        if self.child.returncode != 0:
            raise RuntimeError(f"{self.words} ended with {self.child.returncode}")

    def ask(self, line: str) -> str:
        """Returns "" if the process is down."""
        child = self.child
        assert child.stdin and child.stdout
        with self.lock, contextlib.suppress(OSError, ValueError):
            child.stdin.write(line.encode() + b"\n")
            return child.stdout.readline().decode().strip()
        return ""


def create_table(tool: str, url: str) -> bool:
    words = [tool, "shards", "create", url, "--shards", "32", "--copies", "3"]
    return subprocess.run(words, stdout=subprocess.DEVNULL, check=False).returncode == 0


def await_copies(nodes: list[Process], seconds: float = 180) -> None:
    """Waits until each of three nodes has every shard."""
    until(
        "all copies",
        lambda: all(node.ask("status").startswith("32 copies") for node in nodes),
        seconds,
    )
