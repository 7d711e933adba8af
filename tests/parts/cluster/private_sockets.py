# SPDX-License-Identifier: Apache-2.0
"""private_sockets.py KV_SERVER: example 15 admits no other user by default."""

import asyncio
import os
import stat
import subprocess
import sys
import tempfile

from load import Cluster, require


def expect_refusal(cluster, address, words):
    result = subprocess.run(
        [cluster.program, "a", f"{cluster.folder}/second", address,
         f"{cluster.folder}/nodes"], capture_output=True, text=True, timeout=90)
    require(result.returncode == 1 and words in result.stderr, f"got {result}")


async def check_sockets(cluster):
    cluster.members = cluster.lock_nodes = "a"
    cluster.write_file()
    cluster.start("a")
    await cluster.call("nodes")
    for path in (cluster.addresses["a"], cluster.peer_addresses["a"]):
        mode = stat.S_IMODE(os.stat(path).st_mode)
        require(mode == 0o600, f"{path} has the mode {mode:o}")
    expect_refusal(cluster, cluster.addresses["a"], "already in use")
    expect_refusal(cluster, f"{cluster.folder}/{'s' * 108}", "too long")

    over_tcp = Cluster(cluster.program, cluster.folder, tcp=True)
    expect_refusal(cluster, over_tcp.new_address(), "add --allow-plaintext")
    over_tcp.write_file()
    expect_refusal(cluster, cluster.new_address(), "add --allow-plaintext")


def main():
    os.umask(0)
    with tempfile.TemporaryDirectory(dir=".") as folder:
        cluster = Cluster(sys.argv[1], folder)
        try:
            asyncio.run(asyncio.wait_for(check_sockets(cluster), 300))
        finally:
            for node in list(cluster.running):
                cluster.kill(node)


main()
