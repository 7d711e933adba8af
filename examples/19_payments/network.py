# SPDX-License-Identifier: Apache-2.0
"""A proxy between the shop and its servers that can disturb any one step.

A step is a request to the API, or a statement on a connection of a Pool. That
includes trivet's BEGIN and COMMIT. Statements that only poll are no steps.
"""

import contextlib
import dataclasses
import enum
import select
import socket
import threading

POLLS = (b"SELECT txn FROM payment", b"SELECT key, message FROM outbox")
GOODBYE = b"X\0\0\0\4"  # The last message on a connection to PostgreSQL.


class Kind(enum.Enum):
    LOST_REPLY = enum.auto()  # The server runs the request, but no reply comes.
    LATE = enum.auto()  # Likewise, but the server gets it only after `release`.
    PAUSE = enum.auto()  # The request waits for `release`, and then goes on.


@dataclasses.dataclass
class Fault:
    """Disturbs a step that contains `text`, after `skip` such steps."""

    kind: Kind
    skip: int = 0
    text: bytes = b""
    request: bytes = b""  # The step that was disturbed.
    reached: threading.Event = dataclasses.field(default_factory=threading.Event)
    release: threading.Event = dataclasses.field(default_factory=threading.Event)
    ended: threading.Event = dataclasses.field(default_factory=threading.Event)


class Network:
    def __init__(self) -> None:
        self.fault: Fault | None = None
        self._lock = threading.Lock()

    def open_port(self, target: tuple[str, int]) -> int:
        """Returns a port of loopback that leads to `target`."""
        listener = socket.create_server(("127.0.0.1", 0))
        threading.Thread(target=self._accept, args=(listener, target),
                         daemon=True).start()
        return int(listener.getsockname()[1])

    def open_socket(self, path: str, target: str) -> None:
        """Makes the Unix socket `path`, in a private folder, lead to `target`."""
        listener = socket.create_server(path, family=socket.AF_UNIX)
        threading.Thread(target=self._accept, args=(listener, target),
                         daemon=True).start()

    def _accept(self, listener: socket.socket, target: str | tuple[str, int]) -> None:
        while True:
            client = listener.accept()[0]
            if client.family != socket.AF_UNIX:
                client.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
            threading.Thread(target=self._connect, args=(client, target),
                             daemon=True).start()

    def _connect(self, client: socket.socket, target: str | tuple[str, int]) -> None:
        family = socket.AF_UNIX if isinstance(target, str) else socket.AF_INET
        with client, socket.socket(family) as server:
            with contextlib.suppress(ConnectionError):
                server.connect(target)
                self._forward(client, server)

    def _forward(self, client: socket.socket, server: socket.socket) -> None:
        is_of_a_pool = False
        while True:
            source = select.select([client, server], [], [])[0][0]
            data = source.recv(1 << 16)
            if not data:
                return
            if source is server:
                client.sendall(data)
                continue

            is_step = is_of_a_pool or data.startswith((b"POST ", b"GET "))
            is_of_a_pool = is_of_a_pool or b"application_name\0shop\0" in data
            fault = self._fault_for(data) if is_step else None
            if fault:
                disturb(fault, server)
                if fault.kind != Kind.PAUSE:
                    return
            server.sendall(data)

    def _fault_for(self, request: bytes) -> Fault | None:
        if request == GOODBYE or any(poll in request for poll in POLLS):
            return None
        with self._lock:
            fault = self.fault
            if not fault or fault.text not in request:
                return None
            fault.skip -= 1
            if fault.skip >= 0:
                return None
            fault.request = request
            self.fault = None
            return fault


def disturb(fault: Fault, server: socket.socket) -> None:
    if fault.kind == Kind.LOST_REPLY:
        run_without_reply(fault.request, server)
    fault.reached.set()
    fault.release.wait()
    if fault.kind == Kind.LATE:
        run_without_reply(fault.request, server)
    fault.ended.set()


def run_without_reply(request: bytes, server: socket.socket) -> None:
    """Returns once the server has run the request and closed the connection."""
    with contextlib.suppress(ConnectionError):
        server.sendall(request)
        server.shutdown(socket.SHUT_WR)
        while server.recv(1 << 16):
            pass
