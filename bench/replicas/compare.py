# SPDX-License-Identifier: Apache-2.0
"""Compares example 16 with example 11 and with three-node etcd.

    compare.py FOLDER_OF_PROGRAMS TRIVET ETCD [MEGABYTES...]

Each has three copies in the working directory, with real syncs, and a client in
another process over TCP. It then measures a rolling deploy, and the rebuild of
an emptied node with each size of data.
"""

import contextlib
import pathlib
import re
import shutil
import statistics
import sys
import tempfile
import time
from concurrent.futures import ThreadPoolExecutor

from nodes import Process, await_copies, create_table, free_port, until

ROUNDS = 5


def address() -> str:
    return f"127.0.0.1:{free_port()}"


class Bench:
    def __init__(self, stack: contextlib.ExitStack) -> None:
        self.stack = stack
        folder = tempfile.TemporaryDirectory(dir=pathlib.Path.cwd())
        self.folder = stack.enter_context(folder)
        self.programs, self.tool, self.etcd = sys.argv[1:4]
        self.nodes: list[Process] = []

    def start(self, *words: str) -> Process:
        return self.stack.enter_context(Process(*words))

    def load(self, *words: str) -> Process:
        return self.start(f"{self.programs}/replicas_load", *words)

    def start_etcd(self, name: str, size: int) -> str:
        peers = {f"{name}{i}": f"http://{address()}" for i in range(size)}
        clients = [address() for _ in peers]
        for (member, peer), client in zip(peers.items(), clients):
            self.start(
                self.etcd, f"--name={member}", f"--data-dir={self.folder}/{member}",
                f"--listen-peer-urls={peer}", f"--initial-advertise-peer-urls={peer}",
                f"--listen-client-urls=http://{client}",
                f"--advertise-client-urls=http://{client}",
                "--initial-cluster=" + ",".join(map("=".join, peers.items())),
                "--logger=zap", "--log-level=fatal",
            )
        url = "etcd://" + ",".join(clients)
        until("etcd", lambda: create_table(self.tool, url))
        return url

    def start_replicas(self) -> Process:
        url = self.start_etcd("table", 1)
        for name in "abc":
            at = address()
            program = f"{self.programs}/bench_devices"
            self.nodes.append(self.start(program, url, f"{self.folder}/{name}", at, at,
                                         "--allow-plaintext"))
        await_copies(self.nodes)
        return self.load("replicas", url, f"{self.folder}/front", address())

    def start_gateways(self) -> Process:
        url = self.start_etcd("gateways", 1)
        for zone in "xyz":
            program = f"{self.programs}/bench_iot"
            self.start(program, "serve", url, f"{self.folder}/{zone}", address(), zone,
                       "--allow-plaintext")
        return self.load("gateways", url)

    def deploy(self) -> None:
        for node in self.nodes:
            node.stop()
            time.sleep(3)  # It misses the writes of this time.
            node.start()
            await_copies(self.nodes)

    def rebuild(self) -> str:
        self.nodes[0].stop()
        shutil.rmtree(f"{self.folder}/a")
        self.nodes[0].start()
        begun = re.compile(r"^[1-9]|, [1-9]")
        until("a piece", lambda: bool(begun.search(self.nodes[0].ask("status"))))
        began = time.monotonic()
        await_copies(self.nodes, 3600)
        status = pathlib.Path(f"/proc/{self.nodes[0].child.pid}/status").read_text()
        peak = int(status.split("VmHWM:")[1].split()[0]) // 1000
        seconds = time.monotonic() - began
        return f"{seconds:.1f} s; the receiver, with RocksDB, has {peak} MB"


def measure(load: Process, clients: int, keys: int) -> list[float]:
    """Returns writes a second, and the median and longest time in ms."""
    return [float(word) for word in load.ask(f"{clients} {keys} 0").split()]


def compare(loads: dict[str, Process]) -> None:
    print("| load |", " | ".join(loads), "|\n|---|---|---|---|")
    for label, clients, keys in (
        ("one client, ms", 1, 500),
        ("64 clients on 500 keys, writes/s", 64, 500),
        ("64 clients on one key, writes/s", 64, 1),
    ):
        rounds = [
            [measure(load, clients, keys)[clients == 1] for load in loads.values()]
            for _ in range(ROUNDS)
        ]
        cells = [
            f"{statistics.median(way):.5g} ({min(way):.5g} to {max(way):.5g})"
            for way in zip(*rounds)
        ]
        print(f"| {label} |", " | ".join(cells), "|", flush=True)


def main() -> None:
    if len(sys.argv) < 4:
        sys.exit(__doc__)
    with contextlib.ExitStack() as stack, ThreadPoolExecutor() as pool:
        bench = Bench(stack)
        gateways = bench.start_gateways()
        ours = bench.start_replicas()
        etcd = bench.load("etcd", bench.start_etcd("etcd", 3))
        compare({"ReplicatedRows": ours, "example 11": gateways, "etcd": etcd})
        deploy = pool.submit(bench.deploy)
        longest = 0.0
        while not deploy.done():
            longest = max(longest, measure(ours, 8, 500)[2])
        deploy.result()
        states = [node.ask("status") for node in bench.nodes]
        print(f"deploy: longest request {longest:.0f} ms;", states, flush=True)
        for megabytes in sys.argv[4:]:
            if not ours.ask(f"16 {int(megabytes) * 100} 10000"):
                sys.exit("the load has failed")
            print(f"rebuild of {megabytes} MB: {bench.rebuild()}", flush=True)


if __name__ == "__main__":
    main()
