# SPDX-License-Identifier: Apache-2.0
"""dead_machine.py KV_SERVER: a node of example 15 returns at a new address.

The old process is frozen, so its connections stay open and silent, as those of
a machine without power do. The other nodes are not restarted.
"""

import asyncio
import os
import shutil
import signal
import sys
import tempfile
import time

from load import Cluster, require


async def key_of(cluster, node):
    for number in range(1000):
        if await cluster.call(f"owner key{number}", "a") == f"OK {node}":
            return f"key{number}"
    raise RuntimeError(f"{node} owns no key")


async def move_c(cluster):
    cluster.lock_nodes = ""  # Without the job, only this test sends messages.
    cluster.write_file()
    for node in "abc":
        cluster.start(node)
    await cluster.call("nodes", "a")
    key = await key_of(cluster, "c")
    for node in "ab":  # Each of them now has a connection to c.
        await cluster.call(f"set {node} {key} before", node)

    frozen = cluster.running["frozen"] = cluster.running.pop("c")
    frozen.send_signal(signal.SIGSTOP)
    os.waitpid(frozen.pid, os.WUNTRACED)
    began = time.monotonic()
    os.rename(f"{cluster.folder}/c", f"{cluster.folder}/frozen")
    shutil.copytree(f"{cluster.folder}/frozen", f"{cluster.folder}/c")
    cluster.addresses["c"] = cluster.new_address()
    moved = cluster.new_address()
    cluster.peer_addresses["c"] = cluster.peer_addresses["frozen"] = moved
    cluster.write_file()
    cluster.start("c")

    for answer in await asyncio.gather(
            *(cluster.call(f"get {key}", node) for node in "ab")):
        require(answer == "OK before", f"wrong value: {answer}")
    print(f"a and b reach c after {time.monotonic() - began:.1f} s")


def main():
    with tempfile.TemporaryDirectory(dir=".") as folder:
        cluster = Cluster(sys.argv[1], folder, tcp=True)
        try:
            asyncio.run(asyncio.wait_for(move_c(cluster), 90))
        except asyncio.TimeoutError:
            sys.exit("c is still unreachable")
        finally:
            for node in list(cluster.running):
                cluster.kill(node)


main()
