#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""Usage: python3 rig.py [--adyen] COMMAND...

Starts a temporary PostgreSQL server and the mock API, and runs COMMAND with their
URLs in SHOP_DATABASE and SHOP_API. Then shows the payments, and removes the servers.
The mock behaves like Stripe, or with --adyen like Adyen.
"""

import concurrent.futures
import contextlib
import glob
import os
import pathlib
import shutil
import signal
import subprocess
import sys
import tempfile
from typing import Iterator

from mock_api import AdyenLikeApi, MockServer, Webhook
from network import Network

NOBODY = 65534  # PostgreSQL refuses to run as root.


def postgres_program(name: str) -> str:
    folders = sorted(glob.glob("/usr/lib/postgresql/*/bin"))
    folder = os.environ.get("PG_BIN") or (folders[-1] if folders else "")
    program = shutil.which(name, path=folder or None) or shutil.which(name)
    if not program:
        sys.exit(f"{name} was not found; install postgresql, or set PG_BIN")
    return program


@contextlib.contextmanager
def temporary_postgres() -> Iterator[str]:
    """Yields the folder of the server's Unix socket."""
    with tempfile.TemporaryDirectory() as folder:
        user = NOBODY if os.getuid() == 0 else None
        if user:
            os.chown(folder, user, user)

        def control(*words: str) -> None:
            subprocess.run([postgres_program("pg_ctl"), "-s", "-D", "data", *words],
                           cwd=folder, user=user, group=user, check=True)

        control("initdb", "-o", "--auth=trust -U postgres --no-locale --no-sync")
        control("start", "-l", "log", "-o", f"-k '{folder}' -p 5432",
                "-o", "-c listen_addresses= -c max_prepared_transactions=10")
        try:
            yield folder
        finally:
            control("stop", "-m", "immediate")


class Rig:
    """The servers of a shop, which reaches them through `network`."""

    def __init__(self, folder: str) -> None:
        self.folder = folder
        self.mock = MockServer()
        self.network = Network()
        # The database asks for no password, so it must not be reachable over TCP.
        self.network.open_socket(f"{folder}/.s.PGSQL.5433", f"{folder}/.s.PGSQL.5432")
        api_port = self.network.open_port(("127.0.0.1", self.mock.server_port))
        self.database_url = ("postgres:///postgres?user=postgres"
                             f"&host={folder}&port=5433")
        self.environment = dict(os.environ, no_proxy="127.0.0.1",
                                SHOP_DATABASE=self.database_url,
                                SHOP_API=f"http://127.0.0.1:{api_port}",
                                SHOP_GOOD_CARD="alice", SHOP_DECLINED_CARD="stolen",
                                SHOP_3DS_CARD="3ds")
        self.sql(pathlib.Path(__file__).with_name("schema.sql").read_text())

    def sql(self, statements: str) -> list[str]:
        """Returns one line for each row."""
        command = [postgres_program("psql"), "-XqAt", "-v", "ON_ERROR_STOP=1",
                   "-h", self.folder, "-p", "5432", "postgres", "postgres"]
        return subprocess.run(command, input=statements, stdout=subprocess.PIPE,
                              text=True, check=True).stdout.splitlines()

    def store_webhook(self, webhook: Webhook) -> None:
        """Stands in for the webhook handler of a real shop."""
        payment, event, success = webhook
        self.sql(f"INSERT INTO webhook VALUES ('{payment}', '{event}', {success})")


@contextlib.contextmanager
def temporary_rig() -> Iterator[Rig]:
    signal.signal(signal.SIGTERM, signal.default_int_handler)  # To stop the server.
    with temporary_postgres() as folder:
        yield Rig(folder)


def main() -> int:
    is_adyen = sys.argv[1:2] == ["--adyen"]
    command = sys.argv[2:] if is_adyen else sys.argv[1:]
    if not command:
        sys.exit(__doc__)
    with temporary_rig() as rig, concurrent.futures.ThreadPoolExecutor(1) as later:
        if is_adyen:
            rig.mock.api = AdyenLikeApi(
                lambda webhook: later.submit(rig.store_webhook, webhook))
        status = subprocess.run(command, env=rig.environment).returncode
        states = [payment.state for payment in rig.mock.api.payments.values()]
        for state in sorted(set(states)):
            print(f"{state} payments: {states.count(state)}")
    return status


if __name__ == "__main__":
    sys.exit(main())
