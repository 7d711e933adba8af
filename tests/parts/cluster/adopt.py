# SPDX-License-Identifier: Apache-2.0
"""Runs example 15 of 0.10, kills it, and goes on with today's on its stores.

usage: adopt.py OLD_LOAD_PY OLD_SERVER NEW_LOAD_PY NEW_SERVER
"""

import asyncio
import runpy
import shutil
import sys
import tempfile

OLD, NEW = runpy.run_path(sys.argv[1]), runpy.run_path(sys.argv[3])


async def adopt(old, new):
    for node in "abc":
        old.start(node)
    before = OLD["Bank"](old, 100)
    await before.create(range(100))
    await asyncio.gather(before.resize(), *(before.pay(True) for _ in range(4)))
    for node in list(old.running):
        old.kill(node)

    shutil.rmtree(f"{old.folder}/d")
    new.members = "abce"
    new.write_file()
    for node in new.members:
        new.start(node)
    bank = NEW["Bank"](new, 100)
    bank.balances, bank.requests = before.balances, before.requests

    async def change():
        await bank.change("abcd", victims="e")  # "d" was retired.
        bank.is_open = False

    await asyncio.gather(change(), *(bank.pay(True) for _ in range(4)))
    for line in list(before.answers)[-30:]:
        answer = await new.ask("d", line)
        assert answer.startswith(("OK", "ALREADY_EXISTS")), answer
    await bank.audit()


def main():
    with tempfile.TemporaryDirectory(dir=".") as folder:
        old = OLD["Cluster"](sys.argv[2], folder)
        new = NEW["Cluster"](sys.argv[4], folder)
        try:
            asyncio.run(asyncio.wait_for(adopt(old, new), 300))
        finally:
            for cluster in (old, new):
                for node in list(cluster.running):
                    cluster.kill(node)


if __name__ == "__main__":
    main()
