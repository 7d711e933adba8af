# SPDX-License-Identifier: Apache-2.0
"""Upgrades example 15 under load, and rolls one node back.

usage: upgrade.py OLD_SERVER NEW_SERVER
"""

import asyncio
import itertools
import sys
import tempfile

from load import Bank, Cluster, require

OLD, NEW = sys.argv[1:]
# The old server has only TCP, and no option for it.
OPTIONS = {OLD: [], NEW: ["--allow-plaintext"]}


async def key_on(cluster, node):
    for i in itertools.count():
        if await cluster.call(f"owner spare{i}") == f"OK {node}":
            return f"spare{i}"


async def await_forwarding(cluster):
    """A commit in two phases would need a sync on the node that is called."""
    key = await key_on(cluster, "b")
    for i in itertools.count():
        before = await cluster.syncs()
        await cluster.call(f"set forwarded{i} {key} 0", "a")
        if (await cluster.syncs())[0] == before[0]:
            return


async def replace(bank, node, program):
    await bank.await_commits(100)
    bank.cluster.kill(node)
    bank.cluster.program = program
    bank.cluster.options = OPTIONS[program]
    bank.cluster.start(node)
    await bank.await_commits(100)


async def under_load(bank, *steps):
    async def run_steps():
        for step in steps:
            await step
        bank.is_open = False

    bank.is_open = True
    await asyncio.gather(run_steps(), *(bank.pay(True) for _ in range(8)))
    await bank.audit()


async def upgrade(cluster):
    cluster.write_file()
    for node in "abc":
        cluster.start(node)
    bank = Bank(cluster, 100)
    await bank.create(range(100))
    await under_load(bank, *(replace(bank, node, NEW) for node in "abc"))
    await await_forwarding(cluster)

    # The old release must keep these refusals, and move some to a new node.
    refused = [f"move refused{i} empty{i} account0 5" for i in range(60)]
    for i, line in enumerate(refused):
        await cluster.call(f"set empty{i} empty{i} 0")
        require((await cluster.call(line)).startswith("FAILED"), line)
        await cluster.call(f"set filled{i} empty{i} 5")
    await under_load(bank, replace(bank, "b", OLD), bank.change("abcd", ""),
                     replace(bank, "b", NEW), replace(bank, "d", NEW))
    for line in refused:
        require((await cluster.call(line)).startswith("FAILED"), line)
    print(f"all balances are right after {bank.commits} commits")


def main():
    with tempfile.TemporaryDirectory(dir=".") as folder:
        cluster = Cluster(OLD, folder, tcp=True)
        cluster.options = OPTIONS[OLD]
        try:
            asyncio.run(asyncio.wait_for(upgrade(cluster), 300))
        finally:
            for node in list(cluster.running):
                cluster.kill(node)


if __name__ == "__main__":
    main()
