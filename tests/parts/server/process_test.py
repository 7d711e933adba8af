# SPDX-License-Identifier: Apache-2.0
"""process_test.py CASE PROGRAM...: examples 16 and 18, and counters.cc.

The module `run` is the example's script.
"""

import fcntl
import os
import shutil
import signal
import socket
import struct
import subprocess
import sys
import tempfile
import threading
import time

from run import ACCOUNTS, PATIENCE, Bank, Process, make_certificate, require


def start_three(bank):
    bank.write_nodes_file(1, "abc")
    bank.start_new("abc")
    for name in "abc" * 10:
        bank.transfer(name)


def replace_the_machine_of_c(bank, publish_new_address):
    """A frozen process keeps its connections open and silent."""
    start_three(bank)
    account = next(account for account in ACCOUNTS
                   if bank.call(f"owner {account}") == "OK c")
    for name in "ab":  # Each of them now has a connection to c.
        bank.call(f"get {account}", name)
    frozen = bank.nodes["frozen"] = bank.nodes.pop("c")
    frozen.popen.send_signal(signal.SIGSTOP)
    os.waitpid(frozen.popen.pid, os.WUNTRACED)
    (bank.folder / "data-c").rename(bank.folder / "frozen")
    shutil.copytree(bank.folder / "frozen", bank.folder / "data-c")
    # To see a late move, let the others dial the frozen machine again first.
    time.sleep(float(os.environ.get("MOVE_AFTER_SECONDS", 0)))

    began = time.monotonic()
    publish_new_address()
    bank.start("c")
    for name in "ab":
        bank.call(f"get {account}", name)
    print(f"a and b reach c after {time.monotonic() - began:.1f} s")
    for name in "abc" * 10:
        bank.transfer(name)
    bank.audit()


def dead_machine(bank):
    def publish():
        bank.addresses["c"] = bank.free_address()
        bank.write_nodes_file(1, "abc")

    replace_the_machine_of_c(bank, publish)


def deny_each_name(server):
    """gRPC asks for IPv6 addresses too, and waits 3 s if no server answers."""
    no_such_name = b"\x81\x83"
    while True:
        query, client = server.recvfrom(512)
        server.sendto(query[:2] + no_such_name + query[4:], client)


def dead_machine_with_a_host_name(bank):
    """Runs in the namespaces that main has made."""
    set_interface_flags, is_up = 0x8914, 1
    with socket.socket() as handle:
        fcntl.ioctl(handle, set_interface_flags,
                    struct.pack("16sH22x", b"lo", is_up))
    dns = socket.socket(type=socket.SOCK_DGRAM)
    dns.bind(("127.0.0.1", 53))
    threading.Thread(target=deny_each_name, args=[dns], daemon=True).start()

    def write_hosts(c):
        with open(bank.folder / "hosts", "r+") as hosts:
            hosts.write(f"127.0.0.2 a.test\n127.0.0.3 b.test\n{c} c.test\n")

    (bank.folder / "hosts").touch()
    write_hosts("127.0.0.4")
    (bank.folder / "resolv.conf").write_text("nameserver 127.0.0.1\n")
    for file in ("hosts", "resolv.conf"):
        subprocess.run(["mount", "--bind", bank.folder / file, f"/etc/{file}"],
                       check=True)
    bank.addresses = {name: f"{name}.test:7000" for name in "abc"}
    replace_the_machine_of_c(bank, lambda: write_hosts("127.0.0.5"))


def run_once(bank, arguments, stdin=""):
    return subprocess.run([bank.program, *arguments], cwd=bank.folder,
                          input=stdin, capture_output=True, text=True,
                          timeout=PATIENCE)


def expect_error(bank, arguments, words):
    result = run_once(bank, arguments)
    require(result.returncode == 1 and words in result.stderr,
            f"expected an error with {words!r}, but got {result}")


def bad_input(bank):
    for arguments, words in (
            ("", "give a name, a folder and a nodes file"),
            ("a data nodes extra", "usage: bank"),
            ("a data nodes --craete", "no option --craete"),
            ("a data nodes --tls", "--tls needs a folder"),
            ("a data nodes --tls --create", "--tls needs a folder"),
            ("a data nodes --dry-run", "no option --dry-run"),
            ("a data absent", "cannot read absent"),
            ("--verify", "--verify needs one folder"),
            ("--verify absent", "there is no backup"),
            ("--repair", "give each node's folder"),
            ("--repair a", '"a" is not NAME=FOLDER'),
            ("--repair a=x a=y", "node a has two folders"),
            ("--repair a=x --dryrun", "no option --dryrun"),
            ("--repair a=x --damaged --dry-run", "--damaged needs names"),
            ("--repair a=x --damaged b", 'node "b" has no folder'),
            ("--repair a=x b=data --damaged b", "NOT_FOUND")):
        expect_error(bank, arguments.split(), words)

    nodes = bank.folder / "nodes"
    good = "list 1 a\naddress a unix:a.socket\n"
    for text, words in (
            (b"", 'has no line "list'),
            (good.encode("utf-16"), "in UTF-8"),
            (good.replace("list 1", "list one").encode(), "nodes:1:"),
            (good.replace("list 1", "list 0").encode(), "nodes:1:"),
            (good.replace("1 a", "1 a a", 1).encode(), "nodes:1:"),
            ((good + "list 2 a").encode(), "nodes:3:"),
            ((good + "address a other:1").encode(), "nodes:3:"),
            (good.replace("1 a", "1 a b", 1).encode(), '"address b ADDRESS"'),
            (b"list 1 a\naddress a 127.0.0.1", "must be HOST:PORT"),
            (b"list 1 a\naddress a 127.0.0.1:0", "use unix:PATH")):
        nodes.write_bytes(text)
        expect_error(bank, ["a", "data", "nodes", "--create"], words)

    nodes.write_text(good)
    expect_error(bank, ["z", "data", "nodes"], '"address z ADDRESS"')
    expect_error(bank, ["a", "data", "nodes", "--tls", "."], "a.pem")
    expect_error(bank, ["a", "data", "nodes"], "NOT_FOUND")
    require(not (bank.folder / "data").exists(), "a failed start made a store")

    windows = "\ufeff" + (good + "\n# a comment\n").replace("\n", "\r\n")
    nodes.write_bytes(windows.encode())
    result = run_once(bank, ["a", "data", "nodes", "--create"],
                      "\ufeffnodes\r\nmove 1 x y 30\r\nmove 2 x y -1\nmove 3 x\n"
                      "\nmove 4 x y 4294967296\nmove 5 x x 970\nget x\nhealth")
    answers = [line.split(":")[0] for line in result.stdout.splitlines()]
    require(result.returncode == 0 and answers == [
        "OK list 1", "OK 970 1030", *["INVALID_ARGUMENT"] * 4, "OK 0 970",
        "OK 970", "OK serving"], f"got {result}")


def back_up(bank, name):
    """Leaves the folder "backup", and checks that damage would be found."""
    answer = bank.nodes[name].ask("backup backup")
    require(answer.startswith("OK"), answer)
    answer = bank.nodes[name].ask("backup backup")
    require(answer.startswith("ALREADY_EXISTS"), answer)
    verified = run_once(bank, ["--verify", "backup"])
    require(verified.returncode == 0, f"got {verified}")

    copy = shutil.copytree(bank.folder / "backup", bank.folder / "damaged")
    with open(next(copy.glob("*.sst")), "r+b") as table:
        table.write(b"damage")
    expect_error(bank, ["--verify", "damaged"], "DATA_LOSS")


def repair(bank):
    """Node c comes back from a backup, and then with an empty disk."""
    command = ["--repair", "a=data-a", "b=data-b", "c=data-c"]
    data, backup = bank.folder / "data-c", bank.folder / "backup"

    def restart():
        for name in "abc":
            bank.start(name)
        for name in "abc" * 10:
            bank.transfer(name)
        bank.audit()
        bank.stop()

    def repair_c(balances):
        dry = run_once(bank, [*command, "--damaged", "c", "--dry-run"])
        require(dry.returncode == 0 and dry.stdout != "", f"got {dry}")
        # The dry run has left the damage in place.
        expect_error(bank, command, "FAILED_PRECONDITION")
        real = run_once(bank, [*command, "--damaged", "c"])
        require(real.returncode == 0, f"got {real}")
        print(real.stdout)
        bank.balances.update({name: balances[name] for name in accounts_of_c})
        bank.answers.clear()
        restart()

    start_three(bank)
    accounts_of_c = [account for account in ACCOUNTS
                     if bank.call(f"owner {account}") == "OK c"]
    expect_error(bank, [*command, "--damaged", "c"], "FAILED_PRECONDITION")
    bank.audit()
    back_up(bank, "c")
    bank.stop()
    at_the_backup = dict(bank.balances)
    restart()

    shutil.rmtree(data)
    backup.rename(data)
    expect_error(bank, ["c", "data-c", "nodes", "--tls", "."], "is a backup")
    repair_c(at_the_backup)
    shutil.rmtree(data)
    repair_c(dict.fromkeys(ACCOUNTS, 1000))

    # As the runbook says, each part alone completes an incomplete transfer.
    payer = accounts_of_c[0]
    payee = next(name for name in ACCOUNTS if name not in accounts_of_c)
    for name in "abc":
        bank.start(name)
    move = f"move half {payer} {payee} 1030"
    deposit = f"book deposit {payer} 100"
    # The earlier transfers may have left the payer with any balance.
    for line in (f"book reserve {payer} 1000", deposit, move):
        require(bank.call(line).startswith("OK"), line)
    bank.stop()
    shutil.rmtree(data)
    require(run_once(bank, [*command, "--damaged", "c"]).returncode == 0, move)
    for name in "abc":
        bank.start(name, "--replay")
    # The debit is refused at first, because it comes before its deposit.
    debit = f"book half {payer} -1030"
    require(bank.call(debit).startswith("FAILED_PRECONDITION"), debit)
    require(bank.call(deposit) == "OK 1100", deposit)
    for part, balance in ((f"{payer} -1030", 70),
                          (f"{payee} 1030", bank.balances[payee] + 1030)):
        answer = bank.call(f"book half {part}")
        require(answer == f"OK {balance}", f"{part}: {answer}")
    bank.stop()
    for name in "abc":
        bank.start(name)
    require(bank.call(move).startswith("OK 70 "), move)


def counters(bank):
    """A node's name is its host, so each has a loopback address of its own."""
    hosts = ["127.0.0.1", "127.0.0.2", "127.0.0.3"]
    port = bank.free_address().split(":")[1]
    url = f"sqlite://{bank.folder}/table.db"
    subprocess.run([sys.argv[3], "shards", "create", url, "--shards", "32",
                    "--copies", "3"], check=True)

    def start(host):
        bank.nodes[host] = Process([bank.program, host, port, url], bank.folder)

    def expect(host, line, count):
        deadline = time.monotonic() + PATIENCE
        while not (answer := bank.nodes[host].ask(line)).isdigit():
            require(time.monotonic() < deadline, f"{line}: {answer}")
        require(answer == str(count), f"{line} got {answer}, not {count}")

    for host in hosts:
        subprocess.run(
            ["openssl", "req", "-x509", "-nodes", "-days", "2", "-newkey", "ec",
             "-pkeyopt", "ec_paramgen_curve:P-256", "-subj", "/O=counters",
             "-keyout", f"{host}.key", "-out", f"{host}.pem",
             "-CA", "ca.pem", "-CAkey", "ca.key",
             "-addext", f"subjectAltName=DNS:{host},IP:{host}",
             "-addext", "basicConstraints=CA:FALSE"],
            cwd=bank.folder, check=True, capture_output=True)
        start(host)
    for count, host in enumerate(hosts, 1):
        expect(host, f"key{count} visits", count)
    bank.nodes[hosts[2]].kill()
    start(hosts[2])
    for host in hosts:
        expect(host, "key2 visits", 2)
        expect(host, "key4 visits", 4)
    leaver = bank.nodes[hosts[0]]
    leaver.input.close()
    require(leaver.popen.wait(PATIENCE) == 0, "the node has failed to stop")


def start_as_pid_1(bank, name, arguments):
    """As in a container, the node's input has ended before it starts."""
    user = ["--map-root-user"] if os.geteuid() != 0 else []
    bank.nodes[name] = Process(
        ["unshare", *user, "--pid", "--fork", "--kill-child", "--mount-proc",
         bank.program, *arguments, "--keep-serving"], bank.folder)
    bank.nodes[name].input.close()


def expect_clean_stop(node, number, is_pid_1=False):
    pid = node.popen.pid
    if is_pid_1:
        with open(f"/proc/{pid}/task/{pid}/children") as children:
            pid = int(children.read())
    os.kill(pid, number)
    status = node.popen.wait(PATIENCE)
    require(status == 0, f"{node.popen.args} has exited with {status}")


def bank_in_a_container(bank):
    bank.write_nodes_file(1, "ab")
    bank.start_new("a")
    make_certificate(bank.folder, "b")
    start_as_pid_1(bank, "b", ["b", "data-b", "nodes", "--tls", ".", "--create"])
    bank.members = "a"
    bank.audit()  # Some of the accounts are on b.
    expect_clean_stop(bank.nodes["b"], signal.SIGTERM, is_pid_1=True)
    expect_clean_stop(bank.nodes["a"], signal.SIGINT)  # Its input is open.


def devices_in_a_container(bank):
    url = f"sqlite://{bank.folder}/table.db"
    subprocess.run([sys.argv[3], "shards", "create", url, "--shards", "32",
                    "--copies", "2"], check=True)

    def arguments(name):
        address = f"unix:{name}.socket"
        return [url, name, address, address]

    start_as_pid_1(bank, "a", arguments("a"))
    other = bank.nodes["b"] = Process([bank.program, *arguments("b")],
                                      bank.folder)
    # Of two replicas, both must take part in a write.
    deadline = time.monotonic() + PATIENCE
    for line, start in (("status", "32 copies"), ("report lamp on id", "1")):
        while not (answer := other.ask(line)).startswith(start):
            require(time.monotonic() < deadline, f"{line}: {answer}")
            time.sleep(0.1)
    back_up(bank, "b")
    twin = run_once(bank, [url, "b", "unix:twin", "unix:twin"])
    require(twin.stderr.startswith("FAILED_PRECONDITION"), f"got {twin}")
    expect_clean_stop(bank.nodes["a"], signal.SIGTERM, is_pid_1=True)
    expect_clean_stop(other, signal.SIGTERM)  # Its input is open.


def main():
    cases = (dead_machine, dead_machine_with_a_host_name, bad_input, repair,
             counters, bank_in_a_container, devices_in_a_container)
    case = {case.__name__: case for case in cases}[sys.argv[1]]
    if case is dead_machine_with_a_host_name and sys.argv[-1] != "inside":
        # The case gets a network and an /etc/hosts of its own.
        os.execvp("unshare", ["unshare", "--map-root-user", "--net", "--mount",
                              sys.executable, "-B", *sys.argv, "inside"])
    with tempfile.TemporaryDirectory(dir=".") as folder:
        bank = Bank(sys.argv[2], folder)
        try:
            case(bank)
        finally:
            bank.kill_all()


main()
