#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""Starts three nodes, moves money, kills nodes, and audits every balance.

With --resize, it also goes to five nodes, and then to four.
"""

import argparse
import asyncio
import random
import socket
import subprocess
import sys
import tempfile
import time

NODES = "abcde"
Link = tuple[asyncio.StreamReader, asyncio.StreamWriter]


class Cluster:
    def __init__(self, program: str, folder: str) -> None:
        self.program, self.folder = program, folder
        self.reserved: list[socket.socket] = []
        self.ports = {node: self.free_port() for node in NODES}
        self.peer_ports = {node: self.free_port() for node in NODES}
        self.members = ["a", "b", "c"]  # "+d" joins, and "-d" leaves.
        self.running: dict[str, subprocess.Popen[bytes]] = {}
        self.idle: dict[str, list[Link]] = {node: [] for node in NODES}

    def free_port(self) -> int:
        """The socket keeps other programs off the port between restarts."""
        self.reserved.append(holder := socket.socket())
        holder.setsockopt(socket.SOL_SOCKET, socket.SO_REUSEADDR, 1)
        holder.bind(("127.0.0.1", 0))
        return int(holder.getsockname()[1])

    def start(self, node: str) -> None:
        self.running[node] = subprocess.Popen(
            [self.program, node, f"{self.folder}/{node}",
             str(self.ports[node]),
             *(f"{one}={self.peer_ports[one[-1]]}" for one in self.members)])

    def kill(self, node: str) -> None:
        self.running[node].kill()
        self.running.pop(node).wait()

    async def stop(self, node: str) -> None:
        """Tries again until the node leaves no transaction unfinished."""
        while True:
            await self.call("status", node)
            self.running[node].terminate()
            status = self.running[node].wait(60)
            if status == 0:
                break
            require(status == 2, f"{node} failed to stop")
            self.start(node)
        del self.running[node]

    async def ask(self, node: str, line: str) -> str:
        """Returns "" if the connection fails."""
        idle = self.idle[node]
        try:
            reader, writer = idle.pop() if idle else (
                await asyncio.open_connection("127.0.0.1", self.ports[node]))
            writer.write(f"{line}\n".encode())
            answer = await reader.readuntil()
        except (OSError, EOFError):
            while idle:
                idle.pop()[1].close()
            return ""
        idle.append((reader, writer))
        return answer.decode().strip()

    async def call(self, line: str, nodes: str = "") -> str:
        """Repeats a request on any of `nodes` until its answer is final."""
        while True:
            staying = [one[-1] for one in self.members if "-" not in one]
            node = random.choice(nodes or staying)
            answer = await self.ask(node, line)
            if answer.startswith("MOVED"):
                answer = await self.ask(answer.split()[1], line)
            if answer.startswith(("OK", "NOT_FOUND", "FAILED_PRECONDITION")):
                return answer
            require(not answer.startswith(("DATA", "ALREADY", "INV")), answer)
            for node, process in self.running.items():
                require(process.poll() is None, f"{node} has crashed")
            await asyncio.sleep(0.05)

    async def syncs(self) -> list[int]:
        return [int((await self.call("status", node)).split()[-1])
                for node in sorted(self.running)]

    async def deploy(self, members: str, retire: str = "") -> None:
        """Restarts one node after another, with new arguments."""
        self.members = members.split()
        for node in (member[-1] for member in self.members):
            if node in self.running:
                await self.stop(node)
            if retire:
                subprocess.run([self.program, node, f"{self.folder}/{node}",
                                "retire", retire], check=True)
            self.start(node)
            await self.call("status", node)

    async def hand_over(self) -> None:
        for answer in await asyncio.gather(
                *(self.call("hand-over", node) for node in self.running)):
            require(answer == "OK", answer)


def require(holds: bool, otherwise: str) -> None:
    if not holds:
        raise RuntimeError(otherwise)


class Bank:
    def __init__(self, cluster: Cluster, accounts: int) -> None:
        self.cluster = cluster
        self.balances = [1000] * accounts
        self.requests = self.commits = 0
        self.is_open = True
        self.answers: dict[str, str] = {}
        self.running: set[str] = set()

    async def create(self, accounts: range) -> None:
        for i in accounts:
            await self.cluster.call(f"set open{i} account{i} 1000")

    async def pay(self, repeats: bool) -> None:
        while self.is_open:
            self.requests += 1
            payer, payee = random.sample(range(len(self.balances)), 2)
            amount = random.randint(1, 20)
            line = (f"move {self.requests} account{payer} account{payee} "
                    f"{amount}")
            self.running.add(line)
            answer = await self.cluster.call(line)
            if answer.startswith("OK"):
                self.answers[line] = answer
                self.balances[payer] -= amount
                self.balances[payee] += amount
                self.commits += 1
                if repeats and self.commits % 5 == 0:
                    await self.cluster.call(line)
            self.running.remove(line)

    async def await_commits(self, count: int) -> None:
        goal = self.commits + count
        while self.commits < goal:
            await asyncio.sleep(0.01)

    async def disturb(self, kills: int, commits: int) -> None:
        for i in range(kills):
            await self.await_commits(commits // (kills + 1))
            self.cluster.kill(NODES[i % 3])
            self.cluster.start(NODES[i % 3])
        await self.await_commits(commits // (kills + 1))
        self.is_open = False

    async def change(self, members: str) -> None:
        """Follows the manual's steps, and kills nodes during the hand-over."""
        self.answers.clear()
        await self.await_commits(30)
        await self.cluster.deploy(members)
        moving = asyncio.create_task(self.cluster.hand_over())
        for node in "ad":
            await self.await_commits(5)
            self.cluster.kill(node)
            self.cluster.start(node)
        await moving
        earlier = set(self.running)
        lines = list(self.answers)
        await asyncio.gather(*map(self.repeat, lines[:30] + lines[-60:]))
        while earlier & self.running:
            await asyncio.sleep(0.01)
        await self.cluster.deploy(members.replace("+", "").replace("-", "+-"))

    async def repeat(self, line: str) -> None:
        answer = await self.cluster.call(line)
        require(answer == self.answers[line],
                f"wrong repeat: {line} got {answer}, not {self.answers[line]}")

    async def resize(self) -> None:
        await self.change("a b c +d +e")
        await self.change("a b c -d e")
        await self.cluster.stop("d")
        await self.cluster.deploy("a b c e", retire="d")
        await self.cluster.stop("e")  # Its store moves to another address.
        self.cluster.peer_ports["e"] = self.cluster.free_port()
        await self.cluster.deploy("e a b c")
        await self.await_commits(30)
        self.is_open = False

    async def audit(self) -> None:
        for i, balance in enumerate(self.balances):
            answer = await self.cluster.call(f"get account{i}")
            require(answer == f"OK {balance}",
                    f"wrong balance: account{i} is {answer}, not {balance}")


async def check_job(cluster: Cluster) -> None:
    """The job goes on without a node, unless that has the job's own row."""
    await cluster.syncs()
    spare = [node for node in cluster.running
             if (await cluster.ask(node, "get jobs")).startswith("MOVED")]
    await cluster.stop(spare[0])
    seen: set[str] = set()
    while len(seen) < 3:
        seen.add(await cluster.call("get jobs"))
        await asyncio.sleep(0.1)
    print(f"the job runs without node {spare[0]}")


async def run(cluster: Cluster, args: argparse.Namespace) -> None:
    for node in cluster.members:
        cluster.start(node)
    bank = Bank(cluster, args.accounts)
    await asyncio.gather(
        *(bank.create(range(i, args.accounts, 32)) for i in range(32)))
    before = await cluster.syncs()
    has_faults = args.resize or args.kills > 0
    began = time.monotonic()
    await asyncio.gather(
        bank.resize() if args.resize
        else bank.disturb(args.kills, args.commits),
        *(bank.pay(has_faults) for _ in range(args.clients)))
    rate = bank.commits / (time.monotonic() - began)
    print(f"{bank.commits} commits, {rate:.0f} a second")
    if not has_faults:
        print("syncs per commit on each node:",
              *(f"{(new - old) / bank.commits:.2f}"
                for old, new in zip(before, await cluster.syncs())))
    await bank.audit()
    print(f"all {args.accounts} balances are right")
    if has_faults:
        await check_job(cluster)


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("program", help="the path of kv_server")
    for name, default in (("clients", 32), ("accounts", 1000), ("kills", 0),
                          ("commits", 20000), ("timeout", 300)):
        parser.add_argument(f"--{name}", type=int, default=default,
                            help=f"default: {default}")
    parser.add_argument("--resize", action="store_true")
    args = parser.parse_args()
    with tempfile.TemporaryDirectory(dir=".") as folder:
        cluster = Cluster(args.program, folder)
        try:
            asyncio.run(asyncio.wait_for(run(cluster, args), args.timeout))
        except (RuntimeError, asyncio.TimeoutError) as error:
            sys.exit(str(error) or f"unfinished after {args.timeout} s")
        finally:
            for node in list(cluster.running):
                cluster.kill(node)


if __name__ == "__main__":
    main()
