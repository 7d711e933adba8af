# SPDX-License-Identifier: Apache-2.0
"""Upgrades example 16 under load, and rolls two nodes back.

    upgrade.py OLD_DEVICES NEW_DEVICES TRIVET

PYTHONPATH must have bench/replicas.
"""

import contextlib
import shutil
import sys
import tempfile
from concurrent.futures import Future, ThreadPoolExecutor

from kills import ask_any, is_over, reports, run_client
from nodes import Process, await_copies, create_table, until

OLD, NEW, TOOL = sys.argv[1:]
Clients = list[Future[None]]


def await_writes(clients: Clients) -> None:
    goal = sum(reports) + 200
    until("writes",
          lambda: sum(reports) > goal or any(c.done() for c in clients))
    for client in clients:
        if client.done():
            client.result()


def roll(nodes: list[Process], folder: str, clients: Clients) -> None:
    # The emptied nodes make each release refill the other.
    steps = ((0, NEW, True), (1, NEW, False), (2, NEW, False),
             (1, OLD, False), (2, OLD, True))
    for number, program, is_emptied in steps:
        await_copies(nodes)
        await_writes(clients)
        node = nodes[number]
        node.stop()
        await_writes(clients)
        if is_emptied:
            shutil.rmtree(f"{folder}/{number}")
        node.words = (program, *node.words[1:])
        node.start()
    await_copies(nodes)
    await_writes(clients)


def audit(nodes: list[Process]) -> None:
    for device, count in enumerate(reports):
        assert ask_any(nodes, f"get d{device}").split()[0] == str(count)
        # The first report's receipt must have survived too.
        if count > 0:
            assert ask_any(nodes, f"report d{device} s1 1") == "1"


def main() -> None:
    with contextlib.ExitStack() as stack:
        folder = stack.enter_context(tempfile.TemporaryDirectory())
        url = f"sqlite://{folder}/table.db"
        assert create_table(TOOL, url)
        nodes = []
        for number in range(3):
            address = f"unix:{folder}/{number}.socket"
            nodes.append(stack.enter_context(
                Process(OLD, url, f"{folder}/{number}", address, address)))
        pool = stack.enter_context(ThreadPoolExecutor(4))
        stack.callback(is_over.set)
        clients = [pool.submit(run_client, nodes, first) for first in range(4)]
        roll(nodes, folder, clients)
        is_over.set()
        for client in clients:
            client.result()
        audit(nodes)
        for node in nodes:
            node.stop()
        print(f"all {sum(reports)} acknowledged writes are there")


if __name__ == "__main__":
    main()
