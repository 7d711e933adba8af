# SPDX-License-Identifier: Apache-2.0
"""Example 16 with TLS keeps each acknowledged write through kills and an emptied disk.

    kills.py DEVICES TRIVET     with bench/replicas in PYTHONPATH
"""

import contextlib
import os
import random
import shutil
import subprocess
import sys
import tempfile
import threading
from concurrent.futures import ThreadPoolExecutor

from nodes import Process, await_copies, create_table, free_port, until

DEVICES = 40
reports = [0] * DEVICES
is_over = threading.Event()


def ask_any(nodes: list[Process], line: str) -> str:
    answers = []

    def is_answered() -> bool:
        answers.append(random.choice(nodes).ask(line))
        return answers[-1][:1].isdigit()

    until(line, is_answered)
    return answers[-1]


def run_client(nodes: list[Process], first: int) -> None:
    while not is_over.is_set():
        device = random.randrange(first, DEVICES, 4)
        number = reports[device] + 1
        answer = ask_any(nodes, f"report d{device} s{number} {number}")
        assert answer == str(number), (
            f"d{device} has {answer} reports, and not {number}")
        reports[device] = number


def make_certificate(folder: str) -> list[str]:
    pem, key = f"{folder}/node.pem", f"{folder}/node.key"
    subprocess.run(
        ["openssl", "req", "-x509", "-newkey", "rsa:2048", "-nodes",
         "-subj", "/CN=localhost", "-addext", "subjectAltName=DNS:localhost",
         "-keyout", key, "-out", pem],
        check=True, capture_output=True)
    return [pem, pem, key]


def main() -> None:
    # c-ares 1.18 leaks the name "localhost", which fails a run with ASan.
    os.environ["GRPC_DNS_RESOLVER"] = "native"
    with contextlib.ExitStack() as stack:
        folder = stack.enter_context(tempfile.TemporaryDirectory())
        url = f"sqlite://{folder}/table.db"
        assert create_table(sys.argv[2], url)
        tls = make_certificate(folder)
        nodes = []
        for name in "abc":
            port = free_port()
            nodes.append(stack.enter_context(Process(
                sys.argv[1], url, f"{folder}/{name}",
                f"localhost:{port}", f"127.0.0.1:{port}", *tls)))
        pool = stack.enter_context(ThreadPoolExecutor(4))
        stack.callback(is_over.set)
        clients = [pool.submit(run_client, nodes, first) for first in range(4)]

        def await_writes() -> None:
            goal = sum(reports) + 200
            until("writes",
                  lambda: sum(reports) > goal or any(c.done() for c in clients))

        rounds = ((nodes[:1], True), (nodes[1:2], False), (nodes, False))
        for victims, is_emptied in rounds:
            await_copies(nodes)
            await_writes()
            for node in victims:
                node.kill()
            if is_emptied:
                shutil.rmtree(f"{folder}/a")
            if victims != nodes:
                await_writes()
            for node in victims:
                node.start()
        await_writes()
        is_over.set()
        for client in clients:
            client.result()
        for device, count in enumerate(reports):
            assert ask_any(nodes, f"get d{device}").split()[0] == str(count)
        for node in nodes:
            node.stop()
        print(f"all {sum(reports)} acknowledged writes are there")


if __name__ == "__main__":
    main()
