# SPDX-License-Identifier: Apache-2.0
"""front_end.py PROTO ADDRESS...: a client that follows coordinator.proto.

Each line of its input is a key and an amount. It prints the reply's kind and
its results or its text.
"""

import os
import subprocess
import sys
import tempfile
import time

import grpc


def load(proto):
    with tempfile.TemporaryDirectory() as folder:
        subprocess.run(
            ["protoc", "-I", os.path.dirname(proto), "--python_out", folder, proto],
            check=True,
        )
        sys.path.insert(0, folder)
        return __import__("coordinator_pb2")


def run_once(pb, stubs, stamps, call):
    latest_sent = (0, 0)
    candidate = 0
    deadline = time.monotonic() + 60
    while time.monotonic() < deadline:
        call.term, call.stamp = stamps[candidate]
        latest_sent = max(latest_sent, stamps[candidate])
        try:
            reply = stubs[candidate](call, timeout=35)
        except grpc.RpcError:
            reply = pb.Reply(kind=pb.Reply.NOT_SERVING)
        stamps[candidate] = (reply.term, reply.stamp)
        is_outdated = reply.kind == reply.REFUSED and stamps[candidate] < latest_sent
        if reply.kind == reply.NOT_SERVING or is_outdated:
            candidate = (candidate + 1) % len(stubs)
            time.sleep(0.02)
        elif reply.kind != reply.NEW_STAMP:
            return reply
    raise TimeoutError("no candidate serves")


def main():
    pb = load(sys.argv[1])
    stubs = [
        grpc.insecure_channel(address, [("grpc.enable_http_proxy", 0)]).unary_unary(
            "/trivet_coordinator.v1.Coordinator/RunOnce",
            pb.Call.SerializeToString,
            pb.Reply.FromString,
        )
        for address in sys.argv[2:]
    ]
    stamps = [(0, 0)] * len(stubs)
    for line in sys.stdin.buffer:
        call = pb.Call(coordinator=b"bank", caller=b"web", timeout_ms=30000)
        call.key = line.split()[0]
        call.branches.add(participant=b"east", work=line.strip())
        reply = run_once(pb, stubs, stamps, call)
        text = b" ".join(reply.results) or reply.text
        print(pb.Reply.Kind.Name(reply.kind), text.decode(), flush=True)


main()
