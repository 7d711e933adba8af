#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""Starts three nodes, moves money, kills nodes, and audits every balance.

With --resize, it goes from one node to three, five and four instead, with
--kills kills in each change.
"""

import argparse
import asyncio
import itertools
import os
import pathlib
import random
import socket
import subprocess
import sys
import tempfile
import time

NODES = "abcde"
Link = tuple[asyncio.StreamReader, asyncio.StreamWriter]


class Cluster:
    def __init__(self, program: str, folder: str, tcp: bool = False) -> None:
        self.program, self.folder, self.tcp = program, folder, tcp
        self.options = ["--allow-plaintext"] if tcp else []
        self.reserved: list[socket.socket] = []
        self.serial = itertools.count()
        self.addresses = {node: self.new_address() for node in NODES}
        self.peer_addresses = {node: self.new_address() for node in NODES}
        self.members = self.lock_nodes = "abc"
        self.joining: set[str] = set()
        self.number = 1
        self.running: dict[str, subprocess.Popen[bytes]] = {}
        self.stopping: subprocess.Popen[bytes] | None = None
        self.idle: dict[str, list[Link]] = {node: [] for node in NODES}

    def new_address(self) -> str:
        if not self.tcp:  # A socket's path must be short.
            return os.path.relpath(f"{self.folder}/{next(self.serial)}.socket")
        # The holder keeps other programs off the port between restarts.
        self.reserved.append(holder := socket.socket())
        holder.setsockopt(socket.SOL_SOCKET, socket.SO_REUSEADDR, 1)
        holder.bind(("127.0.0.1", 0))
        return str(holder.getsockname()[1])

    def write_file(self) -> None:
        """Only the nodes that run or are listed have an address."""
        kind = "port" if self.tcp else "socket"
        lines = [f"list {self.number} {' '.join(self.members)}",
                 f"locks {' '.join(self.lock_nodes)}",
                 *(f"{kind} {node} {self.peer_addresses[node]}"
                   for node in {*self.members, *self.running})]
        draft = pathlib.Path(self.folder, "nodes.new")
        draft.write_text("\n".join(lines))
        draft.replace(f"{self.folder}/nodes")

    def start(self, node: str) -> None:
        self.running[node] = subprocess.Popen(
            [self.program, node, f"{self.folder}/{node}",
             self.addresses[node], f"{self.folder}/nodes", *self.options])

    def kill(self, node: str) -> None:
        self.running[node].kill()
        self.running.pop(node).wait()

    async def stop(self, node: str) -> None:
        """Tries again until the node leaves no transaction unfinished."""
        while True:
            await self.call("owner jobs", node)
            self.stopping = self.running[node]
            self.stopping.terminate()
            status = await asyncio.to_thread(self.stopping.wait, 60)
            if status == 0:
                break
            require(status == 2, f"{node} failed to stop")
            self.start(node)
        del self.running[node]

    async def connect(self, node: str) -> Link:
        address = self.addresses[node]
        if self.tcp:
            return await asyncio.open_connection("127.0.0.1", int(address))
        return await asyncio.open_unix_connection(address)

    async def ask(self, node: str, line: str) -> str:
        """Returns "" if the connection fails."""
        idle = self.idle[node]
        try:
            reader, writer = idle.pop() if idle else await self.connect(node)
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
            serving = [one for one in self.members if one not in self.joining]
            answer = await self.ask(random.choice(nodes or serving), line)
            if answer.startswith(("OK", "NOT_FOUND", "FAILED_PRECONDITION")):
                return answer
            require(not answer.startswith(("DATA", "ALREADY", "INV")), answer)
            for node, process in self.running.items():
                require(process is self.stopping or process.poll() is None,
                        f"{node} has crashed")
            await asyncio.sleep(0.05)

    async def syncs(self) -> list[int]:
        return [int((await self.call("status", node)).split()[-1])
                for node in sorted(self.running)]


def require(holds: bool, otherwise: str) -> None:
    if not holds:
        raise RuntimeError(otherwise)


class Bank:
    def __init__(self, cluster: Cluster, accounts: int) -> None:
        self.cluster = cluster
        self.balances = [1000] * accounts
        self.requests = self.commits = 0
        self.is_open = True
        self.longest = 0.0
        self.answers: dict[str, str] = {}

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
            began = time.monotonic()
            answer = await self.cluster.call(line)
            self.longest = max(self.longest, time.monotonic() - began)
            if answer.startswith("OK"):
                self.answers[line] = answer
                self.balances[payer] -= amount
                self.balances[payee] += amount
                self.commits += 1
                if repeats and self.commits % 5 == 0:
                    await self.cluster.call(line)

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

    async def change(self, members: str, victims: str) -> None:
        """Follows the manual's steps, and kills nodes during the change."""
        await self.await_commits(30)
        cluster = self.cluster
        cluster.members = members
        cluster.number += 1
        cluster.write_file()
        cluster.joining = set(members) - set(cluster.running)
        for node in cluster.joining:
            cluster.start(node)
        changed = asyncio.create_task(cluster.call("nodes", "a"))
        for node in victims:
            while f"list {cluster.number} " not in await cluster.ask(
                    node, "status"):
                await asyncio.sleep(0.01)
            await asyncio.sleep(random.uniform(0, 0.3))
            cluster.kill(node)
            cluster.start(node)
        require(await changed == "OK", "the list was refused")
        cluster.joining.clear()
        for node in set(cluster.running) - set(members):
            await cluster.stop(node)
        lines = list(self.answers)
        await asyncio.gather(*map(self.repeat, lines[:30] + lines[-60:]))

    async def repeat(self, line: str) -> None:
        answer = await self.cluster.call(line)
        require(answer == self.answers[line],
                f"wrong repeat: {line} got {answer}, not {self.answers[line]}")

    async def resize(self, kills: int) -> None:
        for members, victims in (("abc", "bac"), ("abcde", "adc"),
                                 ("abce", "deb")):
            await self.change(members, (victims * kills)[:kills])
        if kills > 0:
            await self.cluster.stop("e")  # Its store moves to another address.
            self.cluster.peer_addresses["e"] = self.cluster.new_address()
            self.cluster.write_file()
            self.cluster.start("e")
        await self.await_commits(30)
        self.is_open = False

    async def audit(self) -> None:
        for i, balance in enumerate(self.balances):
            answer = await self.cluster.call(f"get account{i}")
            require(answer == f"OK {balance}",
                    f"wrong balance: account{i} is {answer}, not {balance}")


async def check_job(cluster: Cluster) -> None:
    """The job goes on without a node, unless that has one of the job's rows."""
    await cluster.syncs()
    rows = ("jobs", "jobs.fence")
    owners = {(await cluster.call(f"owner {row}")).split()[1] for row in rows}
    spare = sorted(set(cluster.running) - owners, reverse=True)
    await cluster.stop(spare[0])
    seen: set[str] = set()
    while len(seen) < 3:
        seen.add(await cluster.call("get jobs"))
        await asyncio.sleep(0.1)
    token = (await cluster.call("get jobs.fence")).split()[1]
    print(f"the job runs without node {spare[0]}, with the token {token}")


async def run(cluster: Cluster, args: argparse.Namespace) -> None:
    if args.resize:
        cluster.members = cluster.lock_nodes = "a"
    cluster.write_file()
    for node in cluster.members:
        cluster.start(node)
    bank = Bank(cluster, args.accounts)
    await asyncio.gather(
        *(bank.create(range(i, args.accounts, 32)) for i in range(32)))
    before = await cluster.syncs()
    has_faults = args.resize or args.kills > 0
    began = time.monotonic()
    await asyncio.gather(
        bank.resize(args.kills) if args.resize
        else bank.disturb(args.kills, args.commits),
        *(bank.pay(has_faults) for _ in range(args.clients)))
    rate = bank.commits / (time.monotonic() - began)
    print(f"{bank.commits} commits, {rate:.0f} a second; "
          f"the longest took {bank.longest * 1000:.0f} ms")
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
    parser.add_argument("--tcp", action="store_true",
                        help="use ports that every local user can reach")
    args = parser.parse_args()
    with tempfile.TemporaryDirectory(dir=".") as folder:
        cluster = Cluster(args.program, folder, args.tcp)
        try:
            asyncio.run(asyncio.wait_for(run(cluster, args), args.timeout))
        except (RuntimeError, asyncio.TimeoutError) as error:
            sys.exit(str(error) or f"unfinished after {args.timeout} s")
        finally:
            for node in list(cluster.running):
                cluster.kill(node)


if __name__ == "__main__":
    main()
