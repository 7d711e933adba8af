#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""Kills the real processes, fills their disks, and audits every seat.

usage: server_test.py PROGRAM [TEST...]
"""

import contextlib
import os
import queue
import random
import resource
import shutil
import signal
import socket
import sqlite3
import subprocess
import sys
import tempfile
import threading
import time
import unittest
from pathlib import Path
from typing import IO

PATIENCE = 60  # Seconds. Only a failing test waits so long.
NODES = ("east", "west")
ROLES = ("desk", *NODES)

Trips = dict[str, list[str]]  # The seats of each key. A key is its own customer.


def make_trips(first: int, count: int) -> Trips:
    """Returns trips that sometimes compete for a seat."""
    choose = random.Random(first)
    return {
        f"k{number}": [f"{flight}/{choose.randrange(600)}" for flight in "abc"]
        for number in range(first, first + count)
    }


def read_lines(stream: IO[str] | None) -> queue.Queue[str]:
    """Returns a queue that gets each line of `stream`, and "" at its end."""
    lines: queue.Queue[str] = queue.Queue()

    def copy() -> None:
        assert stream is not None
        with stream:
            for line in stream:
                lines.put(line)
        lines.put("")

    threading.Thread(target=copy, daemon=True).start()
    return lines


class Process:
    """A running process of the service."""

    def __init__(self, command: list[str]) -> None:
        pipe = subprocess.PIPE
        self.child = subprocess.Popen(
            command, stdin=pipe, stdout=pipe, stderr=pipe, text=True
        )
        assert self.child.stdin is not None
        self.input = self.child.stdin
        self.output = read_lines(self.child.stdout)
        self.events = read_lines(self.child.stderr)

    def send(self, trips: Trips) -> None:
        for key, seats in trips.items():
            self.input.write(f"{key} {key} {' '.join(seats)}\n")
        self.input.flush()

    def await_event(self, words: str) -> None:
        while words not in (line := self.events.get(timeout=PATIENCE)):
            assert line, f"the process has ended without the event {words}"

    def limit_files(self, size: int | None) -> None:
        """Makes each write beyond `size` bytes of a file fail, as on a full disk."""
        _, most = resource.getrlimit(resource.RLIMIT_FSIZE)
        limits = (most if size is None else size, most)
        resource.prlimit(self.child.pid, resource.RLIMIT_FSIZE, limits)

    def stop(self, how: signal.Signals | None = None) -> int:
        """Sends a signal, or else ends the input. Returns the exit status."""
        if how is None:
            self.input.close()
        else:
            self.child.send_signal(how)
        status = self.child.wait(PATIENCE)
        self.input.close()
        return status


class ServerTest(unittest.TestCase):
    program = ""

    def setUp(self) -> None:
        root = Path(tempfile.mkdtemp(prefix="own_adapters-"))
        self.addCleanup(shutil.rmtree, root)
        self.folder = root / "data"
        self.folder.mkdir()
        # Each role has a second address, for a standby.
        self.addresses = {
            role: [f"ipc://{root}/{role}{number}" for number in (0, 1)]
            for role in ROLES
        }
        self.assertEqual(self.run_once("create").returncode, 0)
        self.trips: Trips = {}  # All that were sent.
        self.answers: dict[str, str] = {}  # The final ones, by key.

    # --- The client

    def command(self, role: str) -> list[str]:
        entries = [f"{r}={a}" for r in ROLES for a in self.addresses[r]]
        addresses = "--addresses=" + ",".join(entries)
        return [self.program, role, str(self.folder), addresses]

    def start(
        self, role: str, ttl: str = "1s", timeout: str = "10s", address: int = 0
    ) -> Process:
        listen = self.addresses[role][address]
        flags = [f"--ttl={ttl}", f"--timeout={timeout}", f"--listen={listen}"]
        process = Process(self.command(role) + flags)
        self.addCleanup(process.stop, signal.SIGKILL)
        return process

    def start_all(self, ttl: str = "1s", timeout: str = "10s") -> dict[str, Process]:
        return {role: self.start(role, ttl, timeout) for role in ROLES}

    def run_once(
        self, role: str, text: bytes = b""
    ) -> subprocess.CompletedProcess[bytes]:
        return subprocess.run(
            self.command(role), input=text, capture_output=True, timeout=PATIENCE
        )

    def send_new(self, desk: Process, count: int) -> None:
        trips = make_trips(len(self.trips), count)
        self.trips.update(trips)
        desk.send(trips)

    def read_answers(self, desk: Process, most: int = sys.maxsize) -> list[str]:
        """Reads `most` answers, or up to the end of the output."""
        answers: list[str] = []
        while len(answers) < most:
            line = desk.output.get(timeout=PATIENCE)
            if not line.endswith("\n"):
                break
            key, answer = line.rstrip().split(" ", 1)
            answers.append(answer)
            if answer.startswith("unknown"):
                continue
            # A refusal may name another of the taken seats each time.
            answer = "refused" if answer.startswith("refused") else answer
            first = self.answers.setdefault(key, answer)
            self.assertEqual(answer, first, f"audit: the answer to {key} changed")
        return answers

    def repeat_until_known(self, desk: Process) -> None:
        """Sends each request that has had no final answer, until it has one."""
        deadline = time.monotonic() + PATIENCE
        while trips := {k: v for k, v in self.trips.items() if k not in self.answers}:
            self.assertLess(time.monotonic(), deadline, f"still unknown: {trips}")
            desk.send(trips)
            self.assertEqual(len(self.read_answers(desk, len(trips))), len(trips))

    def book_new(self, desk: Process, count: int) -> None:
        self.trips.update(make_trips(len(self.trips), count))
        self.repeat_until_known(desk)

    # --- The audit

    def query(self, store: str, sql: str) -> list[tuple[str, ...]]:
        path = self.folder / f"{store}.db"
        with contextlib.closing(sqlite3.connect(path, timeout=PATIENCE)) as db:
            return db.execute(sql).fetchall()

    def query_nodes(self, sql: str) -> list[tuple[str, ...]]:
        return [row for node in NODES for row in self.query(f"{node}-seats", sql)]

    def stop_and_audit(self, desk: Process) -> None:
        # The first audit precedes the repeats, which could book a lost trip again.
        self.audit()
        desk.send(self.trips)
        self.read_answers(desk, len(self.trips))
        self.audit()
        self.assertEqual(desk.stop(), 0)

    def audit(self) -> None:
        # Nothing announces the abort of a transaction that a crash left behind.
        deadline = time.monotonic() + PATIENCE
        while self.query_nodes("SELECT txn FROM prepared"):
            self.assertLess(time.monotonic(), deadline, "audit: stays prepared")
            time.sleep(0.02)

        booked = [k for k in self.trips if self.answers[k].startswith("booked")]
        promised = [(seat, key, None) for key in booked for seat in self.trips[key]]
        stored = self.query_nodes("SELECT seat, customer, txn FROM seats")
        self.assertTrue(booked)
        self.assertCountEqual(stored, promised, "audit: seats differ from answers")
        sold = {row[0] for row in stored}
        self.assertEqual(len(sold), len(stored), "audit: a seat is sold twice")
        for key in self.trips.keys() - booked:
            self.assertTrue(sold & set(self.trips[key]), f"audit: {key} was free")

    def test_a_refused_trip_keeps_none_of_its_seats(self) -> None:
        desk = self.start_all()["desk"]
        for key, seats in (("ann", "A"), ("bob", "ABCDEFGH")):
            self.trips[key] = list(seats)
            self.repeat_until_known(desk)
        self.stop_and_audit(desk)

    # --- Failures

    def test_kills_lose_no_booking_and_repeat_none(self) -> None:
        running = self.start_all(timeout="3s")
        for victims, before_kill in ((["desk"], 1), (["east"], 10), (ROLES, 25)):
            desk = running["desk"]
            self.send_new(desk, 60)
            self.read_answers(desk, before_kill)
            for role in victims:
                running[role].stop(signal.SIGKILL)
                running[role] = self.start(role, timeout="3s")
            self.read_answers(desk, 60 - before_kill)
        self.repeat_until_known(running["desk"])
        self.stop_and_audit(running["desk"])

    def test_the_roles_reconnect_over_tcp(self) -> None:
        with contextlib.ExitStack() as probes:
            for role in ROLES:
                probe = probes.enter_context(socket.create_server(("127.0.0.1", 0)))
                self.addresses[role] = [f"tcp://127.0.0.1:{probe.getsockname()[1]}"]
        running = self.start_all()
        for role in ROLES:
            self.book_new(running["desk"], 10)
            running[role].stop(signal.SIGKILL)
            running[role] = self.start(role)
        self.book_new(running["desk"], 10)
        self.stop_and_audit(running["desk"])

    def test_one_of_two_standbys_follows_a_killed_node(self) -> None:
        running = self.start_all()
        self.book_new(running["desk"], 10)
        self.start("east", address=1)
        running["east"].stop(signal.SIGKILL)
        self.start("east")
        self.book_new(running["desk"], 10)
        self.stop_and_audit(running["desk"])

    def test_a_full_disk_is_reported_and_outlasted(self) -> None:
        running = self.start_all(timeout="1s")
        desk = running["desk"]
        for process in (desk, running["east"]):
            self.book_new(desk, 10)
            self.send_new(desk, 30)
            self.read_answers(desk, 5)
            process.limit_files(0)  # Transactions are under way.
            self.read_answers(desk, 25)
            process.await_event("disk I/O error")
            process.limit_files(None)
        self.book_new(desk, 10)
        self.stop_and_audit(desk)

    def test_a_failed_commit_of_the_seats_reaches_the_client(self) -> None:
        running = self.start_all(ttl="1h", timeout="500ms")
        desk = running["desk"]
        self.book_new(desk, 10)
        self.audit()
        # The file of the seats grows fastest, so the log still has room.
        size = (self.folder / "east-seats.db-wal").stat().st_size
        running["east"].limit_files(size)
        self.trips["late"] = ["1A", "1B", "1C", "1D", "1E", "1F"]
        for _ in range(PATIENCE):  # A try may time out before it meets the error.
            desk.send({"late": self.trips["late"]})
            (answer,) = self.read_answers(desk, 1)
            if "late" in self.answers or "disk I/O error" in answer:
                break
        running["east"].limit_files(None)
        self.repeat_until_known(desk)
        self.stop_and_audit(desk)
        self.assertRegex(answer, "^unknown: .*-seats.db: disk I/O error")

    # --- Starts and stops

    def test_a_clean_stop_hands_the_lock_to_a_standby(self) -> None:
        running = self.start_all(ttl="1h")  # So only a release can free a lock.
        self.book_new(running["desk"], 10)
        for role in ROLES:
            standby = self.start(role, ttl="1h", address=1)
            desk = running["desk"]
            self.send_new(desk, 40)
            self.read_answers(desk, 1)
            self.assertEqual(running[role].stop(signal.SIGTERM), 0)
            self.read_answers(desk, 39)
            running[role] = standby
            self.book_new(running["desk"], 1)  # Its answer needs the standby.
        self.stop_and_audit(running["desk"])

    def test_a_lost_store_is_never_replaced(self) -> None:
        stores = list(self.folder.glob("*.db"))
        self.assertEqual(len(stores), 8)
        for store in stores:
            role = store.name.split("-")[0]
            kept = store.rename(self.folder / "kept")
            self.assert_fails(role, f"{store} is missing")
            self.assert_fails("create", "is not an empty folder")
            self.assertFalse(store.exists())
            store.touch()
            self.assert_fails(role, f"{store} is empty")
            kept.rename(store)
        self.assertEqual(self.run_once("desk").returncode, 0)

    def test_an_old_copy_of_a_log_is_refused(self) -> None:
        log = self.folder / "east-log.db"
        running = self.start_all(ttl="1h")
        self.book_new(running["desk"], 10)
        self.assertEqual(running["east"].stop(signal.SIGTERM), 0)
        old = log.read_bytes()
        east = self.start("east", ttl="1h")
        self.book_new(running["desk"], 10)
        self.assertEqual(east.stop(signal.SIGTERM), 0)
        log.write_bytes(old)
        self.assert_fails("east", "the log is a backup")

    def test_a_missing_folder_is_not_a_first_start(self) -> None:
        self.folder /= "unmounted"
        self.assert_fails("create", "is not an empty folder")
        self.assert_fails("east", "is missing")

    def assert_fails(self, role: str, words: str) -> None:
        result = self.run_once(role)
        self.assertEqual(result.returncode, 1)
        self.assertIn(words, result.stderr.decode())

    # --- Input

    def test_bad_lines_get_an_error_and_book_nothing(self) -> None:
        for node in NODES:
            self.start(node)
        lines = [b"key ann", b"key ann 1\0A", b"key ann " + b"s" * 65, b"s " * 9000]
        result = self.run_once("desk", b"\n".join([*lines, b"key ann 1A"]))
        self.assertCountEqual(
            result.stdout.decode().splitlines(),
            [
                "? invalid: expected KEY CUSTOMER SEAT...",
                "? invalid: a word has the byte 0x00; use printable ASCII",
                "? invalid: a word has 65 bytes; the limit is 64",
                "? invalid: the line has more than 4096 bytes",
                "? invalid: the last line has no line break",
            ],
        )
        self.assertEqual(self.query_nodes("SELECT * FROM seats"), [])

    def test_text_stays_text(self) -> None:
        self.trips = {"007": ["7", "07", "7.0"], "o'hara": ["');--", "%", "NULL"]}
        desk = self.start_all()["desk"]
        self.repeat_until_known(desk)
        self.stop_and_audit(desk)


if __name__ == "__main__":
    if len(sys.argv) < 2:
        sys.exit(__doc__)
    ServerTest.program = os.path.abspath(sys.argv.pop(1))
    unittest.main()
