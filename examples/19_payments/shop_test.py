#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""Usage: python3 shop_test.py PROGRAM [TEST...]

Disturbs each step of the shop, and audits the money and the mails afterwards.
"""

import itertools
import pathlib
import re
import signal
import subprocess
import sys
import threading
import time
import unittest
from typing import Callable, Iterator

from audit import STOCK, audit
from mock_api import AdyenLikeApi, MockApi, Webhook
from network import Fault, Kind
from rig import Rig, temporary_rig

PATIENCE = 120  # Seconds. Nothing takes that long unless it is broken.
AUTHORIZE = b"POST /payments "
CAPTURE = b"/capture "

Process = subprocess.Popen[str]


def readme_sql_after(heading: str) -> list[str]:
    readme = pathlib.Path(__file__).with_name("README.md").read_text()
    return re.findall(r"```sql(.*?)```", readme.split(heading)[1], re.DOTALL)


class ShopCase(unittest.TestCase):
    """The helpers of all tests."""

    program: str
    rig: Rig

    def new_api(self) -> MockApi:
        return MockApi()

    def setUp(self) -> None:
        self.rig.sql("TRUNCATE orders, payment, webhook, outbox, trivet_decision;"
                     f"UPDATE stock SET units = {STOCK}")
        self.rig.network.fault = None
        self.api = self.rig.mock.api = self.new_api()
        self.orders = map(str, itertools.count(1))

    def start(self, *words: str) -> Process:
        process = subprocess.Popen([self.program, *words], text=True,
                                   env=self.rig.environment, stdout=subprocess.PIPE)
        self.addCleanup(process.communicate)
        self.addCleanup(process.kill)
        return process

    def start_buying(self) -> Process:
        order = next(self.orders)
        return self.start("buy", order, f"card{order}")

    def result(self, process: Process) -> str:
        output = process.communicate(timeout=PATIENCE)[0].strip()
        self.assertEqual(process.returncode, 0 if output == "OK" else 1, output)
        return output

    def shop(self, *words: str) -> str:
        return self.result(self.start(*words))

    def wait_until(self, holds: Callable[[], object]) -> None:
        deadline = time.monotonic() + PATIENCE
        while not holds():
            self.assertLess(time.monotonic(), deadline, "the shop makes no progress")
            time.sleep(0.01)

    def reach(self, fault: Fault, start: Callable[[], Process]) -> Process:
        """Starts a process, and waits until it meets `fault` or exits."""
        self.rig.network.fault = fault
        process = start()
        self.wait_until(lambda: fault.reached.is_set() or process.poll() is not None)
        self.rig.network.fault = None
        return process

    def release(self, fault: Fault) -> None:
        fault.release.set()
        self.assertTrue(fault.ended.wait(PATIENCE))

    def kill(self, process: Process) -> None:
        process.kill()
        self.assertEqual(process.wait(), -signal.SIGKILL)

    def crash_checkout(self, kind: Kind, text: bytes) -> Fault:
        fault = Fault(kind, text=text)
        self.kill(self.reach(fault, self.start_buying))
        return fault

    def states(self) -> list[str]:
        return [payment.state for payment in self.api.payments.values()]

    def recover_and_audit(self) -> None:
        recovery = self.shop("recover")
        findings = audit(self.rig)
        self.assertFalse(findings, recovery)
        self.assertEqual(recovery, "OK")

    def give_up_stuck_payment(self) -> None:
        """Runs the statements of the README on the only stuck payment."""
        find, give_up = readme_sql_after("# Give up a stuck payment")[:2]
        self.rig.sql("UPDATE payment SET created = now() - interval '1 hour'")
        [row] = self.rig.sql(find)
        key = row.split("|")[0]
        self.rig.sql(give_up.replace("KEY", key))

    def each_step(self, kind: Kind, start: Callable[[], Process], must_meet: bytes,
                  prepare: Callable[[], None] = lambda: None
                  ) -> Iterator[tuple[Process, Fault]]:
        """Yields a new process at its first step, another at its second, and so on."""
        requests = []
        for step in itertools.count():
            prepare()
            fault = Fault(kind, skip=step)
            process = self.reach(fault, start)
            if not fault.reached.is_set():
                break
            requests.append(fault.request)
            yield process, fault
            self.recover_and_audit()
        self.assertEqual(self.result(process), "OK")
        self.assertTrue(any(must_meet in request for request in requests), requests)
        print(f"{self.id()}: {len(requests)} steps", file=sys.stderr)


class AdyenCase(ShopCase):
    """The mock behaves like Adyen, and each webhook arrives at once."""

    def new_api(self) -> MockApi:
        return AdyenLikeApi(self.rig.store_webhook)


class Checkout(ShopCase):
    def test_a_repeated_order_is_charged_once(self) -> None:
        self.assertEqual(self.shop("buy", "1", "alice"), "OK")
        self.assertRegex(self.shop("buy", "1", "alice"), "^ALREADY_EXISTS")
        self.assertEqual(self.states().count("captured"), 1)
        self.recover_and_audit()

    def test_a_declined_card_is_tried_once(self) -> None:
        self.assertRegex(self.shop("buy", "1", "stolen"), "^FAILED_PRE.*declined")
        self.assertEqual(self.states(), ["declined"])
        self.recover_and_audit()

    def test_a_card_that_needs_authentication_is_declined(self) -> None:
        self.assertRegex(self.shop("buy", "1", "3ds"), "^FAILED_PRE.*declined")
        self.assertEqual(self.states(), ["requires_action"])
        self.recover_and_audit()

    def test_a_gateway_error_makes_no_second_hold(self) -> None:
        self.api.gateway_errors.append((502, "bad gateway"))
        self.assertEqual(self.shop("buy", "1", "alice"), "OK")
        self.assertEqual(self.states(), ["captured"])

    def test_a_payment_of_another_account_is_left_alone(self) -> None:
        self.release(self.crash_checkout(Kind.LOST_REPLY, AUTHORIZE))
        self.rig.sql("UPDATE payment SET account = 'other'")
        self.assertRegex(self.shop("recover"), "^FAILED_PRE.*belongs to other")
        self.assertEqual(self.states(), ["authorized"])

    def test_a_charge_without_an_order_is_reported_until_its_refund(self) -> None:
        self.release(self.crash_checkout(Kind.LOST_REPLY, AUTHORIZE))
        self.api.set_state("pay1", "captured")
        for _ in range(2):
            self.assertRegex(self.shop("recover"), "^DATA_LOSS.*pay1 is captured")
        self.rig.sql("UPDATE payment SET state = 'refunded'")
        self.assertEqual(self.shop("recover"), "OK")

    def test_an_invalid_request_is_refused(self) -> None:
        self.assertRegex(self.shop("buy", "1", ""), "^FAILED_PRE.*declined")
        self.recover_and_audit()

    def test_an_order_that_fails_in_the_database_holds_no_money(self) -> None:
        self.rig.sql("UPDATE stock SET units = 0")
        self.assertRegex(self.shop("buy", "1", "alice"), "^FAILED_PRE.*stock")
        self.assertEqual(self.states(), [])

    def test_an_outage_ends_after_three_tries(self) -> None:
        self.api.is_down = True
        self.assertRegex(self.shop("buy", "1", "alice"),
                         "^FAILED_PRE.*limit of 3 attempts.*HTTP 503")
        self.assertRegex(self.shop("recover"), "^UNAVAILABLE.*HTTP 503")
        self.api.is_down = False
        self.recover_and_audit()
        self.assertEqual(self.states(), ["voided"] * 3)

    def test_a_card_gets_three_holds_however_often_the_checkout_retries(self) -> None:
        self.api.gateway_errors = [(502, "bad gateway")] * 1000
        for _ in range(2):
            self.assertRegex(self.shop("buy", "1", "alice"), "limit of 3 attempts")
            self.assertEqual(self.states(), ["authorized"] * 3)
        self.api.gateway_errors = []
        self.recover_and_audit()

        self.rig.sql("UPDATE payment SET created = now()")
        self.assertRegex(self.shop("buy", "1", "alice"), "limit of 3 attempts")
        self.assertRegex(self.shop("buy", "1", "stolen"), "declined")
        self.rig.sql("UPDATE payment SET created = created - interval '1 minute'")
        self.assertEqual(self.shop("buy", "1", "alice"), "OK")

    def test_an_outdated_answer_does_not_replace_a_void(self) -> None:
        pause = Fault(Kind.PAUSE, text=b"UPDATE payment")
        buyer = self.reach(pause, self.start_buying)
        self.shop("recover")
        commit = self.rig.network.fault = Fault(Kind.PAUSE)  # The next step.
        self.release(pause)
        self.assertTrue(commit.reached.wait(PATIENCE))
        self.assertEqual(self.rig.sql("SELECT state FROM payment"), ["voided"])
        self.release(commit)
        self.assertEqual(self.result(buyer), "OK")

    def test_an_authorization_lands_after_its_timeout(self) -> None:
        bank = self.api.slow_bank = threading.Event()
        self.assertEqual(self.shop("buy", "1", "alice"), "OK")  # At its second try.
        self.assertRegex(self.shop("recover"), "^UNAVAILABLE.*HTTP 409")
        bank.set()
        self.wait_until(lambda: self.shop("recover") == "OK")
        self.assertEqual(audit(self.rig), [])
        self.assertEqual(self.states()[-1], "voided")

    def test_an_authorization_lands_after_its_void(self) -> None:
        late = self.crash_checkout(Kind.LATE, AUTHORIZE)
        self.shop("recover")
        self.release(late)
        self.recover_and_audit()
        self.assertEqual(self.states(), ["voided"])

    def test_a_forgotten_key_leaves_a_hold_but_moves_no_money(self) -> None:
        self.release(self.crash_checkout(Kind.LOST_REPLY, AUTHORIZE))
        self.api.keys.clear()
        self.assertEqual(self.shop("recover"), "OK")
        self.assertEqual(audit(self.rig), ["order 1: money is still held"])
        self.api.expire_holds()
        self.recover_and_audit()

    def test_a_capture_is_repeated_after_all_keys_are_forgotten(self) -> None:
        self.release(self.crash_checkout(Kind.LOST_REPLY, CAPTURE))
        self.api.keys.clear()
        self.recover_and_audit()
        self.assertEqual(self.states(), ["captured"])

    def test_an_expired_hold_of_an_abort_needs_nothing(self) -> None:
        self.release(self.crash_checkout(Kind.LOST_REPLY, AUTHORIZE))
        self.api.expire_holds()
        self.recover_and_audit()

    def test_an_expired_hold_of_a_commit_is_reported(self) -> None:
        late = self.crash_checkout(Kind.LATE, CAPTURE)
        self.api.expire_holds()
        self.release(late)
        for _ in range(2):  # The report outlasts a restart.
            self.assertRegex(self.shop("recover"), "^DATA_LOSS")
        self.assertEqual(audit(self.rig), ["order 1: 0 charges, not 1"])
        self.assertEqual(self.rig.sql("SELECT order_id, state FROM payment"),
                         ["1|expired"])

    def test_a_restored_row_of_a_commit_is_not_authorized_again(self) -> None:
        self.release(self.crash_checkout(Kind.LOST_REPLY, CAPTURE))
        self.rig.sql("UPDATE payment SET state = 'unknown', key = gen_random_uuid()")
        self.assertRegex(self.shop("recover"), "^DATA_LOSS")
        self.rig.sql("UPDATE payment SET state = 'captured'")
        self.assertEqual(audit(self.rig), [])

    def test_a_capture_during_an_outage_is_left_to_recovery(self) -> None:
        pause = Fault(Kind.PAUSE, text=CAPTURE)
        buyer = self.reach(pause, self.start_buying)
        self.api.is_down = True
        self.release(pause)
        self.assertEqual(self.result(buyer), "OK")
        self.assertEqual(self.rig.sql("SELECT state FROM payment"), ["authorized"])
        self.api.is_down = False
        self.recover_and_audit()

    def test_an_expired_hold_is_reported_to_a_paused_buyer(self) -> None:
        pause = Fault(Kind.PAUSE, text=CAPTURE)
        buyer = self.reach(pause, self.start_buying)
        self.api.expire_holds()
        self.release(pause)
        self.assertRegex(self.result(buyer), "^DATA_LOSS.*pay1 is expired")


class CheckoutOnAdyen(AdyenCase, Checkout):
    pass


class StoredErrors(ShopCase):
    """Stripe repeats an HTTP 500 for as long as it keeps the request's key."""

    def buy_at_the_second_attempt(self) -> None:
        self.api.internal_errors = 1
        self.assertEqual(self.shop("buy", "1", "alice"), "OK")
        self.assertRegex(self.shop("recover"), "^UNAVAILABLE.*HTTP 500")

    def test_an_authorization_is_stuck_until_its_key_is_forgotten(self) -> None:
        self.buy_at_the_second_attempt()
        self.api.keys.clear()
        self.recover_and_audit()
        self.assertEqual(self.states(), ["captured", "voided"])

    def test_a_payment_that_is_given_up_makes_no_new_hold(self) -> None:
        self.buy_at_the_second_attempt()
        self.give_up_stuck_payment()
        self.api.keys.clear()
        self.recover_and_audit()
        self.assertEqual(self.states(), ["captured"])

    def test_giving_up_the_payment_of_an_order_is_reported(self) -> None:
        late = self.crash_checkout(Kind.LATE, CAPTURE)
        self.give_up_stuck_payment()
        self.assertRegex(self.shop("recover"), "^DATA_LOSS.*pay1 is abandoned")
        self.release(late)

    def test_a_capture_does_not_wait_for_its_key_to_be_forgotten(self) -> None:
        pause = Fault(Kind.PAUSE, text=CAPTURE)
        buyer = self.reach(pause, self.start_buying)
        self.api.internal_errors = 1
        self.release(pause)
        self.assertEqual(self.result(buyer), "OK")
        self.assertEqual(audit(self.rig), [])


class LateWebhooks(ShopCase):
    """The mock behaves like Adyen, and the test delivers the webhooks."""

    def new_api(self) -> MockApi:
        self.webhooks: list[Webhook] = []
        return AdyenLikeApi(self.webhooks.append)

    def deliver(self) -> None:
        for webhook in self.webhooks:
            self.rig.store_webhook(webhook)

    def test_a_capture_is_made_once_while_its_webhook_is_awaited(self) -> None:
        self.assertEqual(self.shop("buy", "1", "alice"), "OK")
        self.assertRegex(self.shop("recover"), "^UNAVAILABLE.*no webhook")
        self.assertEqual(self.webhooks, [("pay1", "CAPTURE", True)])
        self.deliver()
        self.recover_and_audit()

    def test_a_void_is_made_once_while_its_webhook_is_awaited(self) -> None:
        self.release(self.crash_checkout(Kind.LOST_REPLY, AUTHORIZE))
        for _ in range(2):
            self.assertRegex(self.shop("recover"), "^UNAVAILABLE.*no webhook")
        self.assertEqual(self.webhooks, [("pay1", "CANCELLATION", True)])
        self.deliver()
        self.recover_and_audit()

    def recover_while_the_provider_is_silent(self) -> None:
        silence = self.rig.network.fault = Fault(Kind.LATE, text=b" /payments")
        self.addCleanup(silence.release.set)
        self.recover_and_audit()
        self.assertFalse(silence.reached.is_set(), silence.request)

    def test_a_stored_webhook_finishes_a_capture_during_an_outage(self) -> None:
        self.assertEqual(self.shop("buy", "1", "alice"), "OK")
        self.deliver()
        self.recover_while_the_provider_is_silent()
        self.assertEqual(self.rig.sql("SELECT state FROM payment"), ["captured"])

    def test_a_stored_webhook_finishes_a_void_during_an_outage(self) -> None:
        self.release(self.crash_checkout(Kind.LOST_REPLY, AUTHORIZE))
        self.assertRegex(self.shop("recover"), "^UNAVAILABLE.*no webhook")
        self.deliver()
        self.recover_while_the_provider_is_silent()
        self.assertEqual(self.rig.sql("SELECT state FROM payment"), ["voided"])

    def test_a_later_failure_does_not_replace_a_success(self) -> None:
        self.assertEqual(self.shop("buy", "1", "alice"), "OK")
        self.api.keys.clear()
        self.shop("recover")
        self.assertEqual(self.webhooks[1:], [("pay1", "CAPTURE", False)])
        self.webhooks.append(("pay1", "CAPTURE_FAILED", True))
        self.deliver()
        self.recover_and_audit()

    def test_the_alert_counts_only_old_unfinished_payments(self) -> None:
        alert = readme_sql_after("# Adyen")[0]
        self.assertEqual(self.shop("buy", "1", "alice"), "OK")
        self.assertEqual(self.rig.sql(alert), ["0"])

        self.rig.sql("UPDATE payment SET created = now() - interval '1 hour'")
        self.assertRegex(self.shop("recover"), "^UNAVAILABLE.*no webhook")
        self.assertEqual(self.rig.sql(alert), ["1"])

        self.deliver()
        self.recover_and_audit()
        self.assertEqual(self.rig.sql(alert), ["0"])

    def test_a_failed_capture_is_reported(self) -> None:
        self.assertEqual(self.shop("buy", "1", "alice"), "OK")
        self.rig.store_webhook(("pay1", "CAPTURE", False))
        self.assertRegex(self.shop("recover"), "^DATA_LOSS.*pay1 is declined")

    def test_a_failed_void_is_reported_until_it_is_given_up(self) -> None:
        self.release(self.crash_checkout(Kind.LOST_REPLY, AUTHORIZE))
        self.rig.store_webhook(("pay1", "CANCELLATION", False))
        self.assertRegex(self.shop("recover"), "^UNAVAILABLE.*could not void")
        self.give_up_stuck_payment()
        self.assertEqual(self.shop("recover"), "OK")


class EachStep(ShopCase):
    def test_a_kill_after_the_step(self) -> None:
        for buyer, fault in self.each_step(Kind.LOST_REPLY, self.start_buying, CAPTURE):
            self.kill(buyer)
            self.release(fault)

    def test_a_kill_whose_last_request_lands_after_recovery(self) -> None:
        for buyer, fault in self.each_step(Kind.LATE, self.start_buying, CAPTURE):
            self.kill(buyer)
            self.shop("recover")
            self.release(fault)

    def test_a_lost_reply(self) -> None:
        for buyer, fault in self.each_step(Kind.LOST_REPLY, self.start_buying, CAPTURE):
            self.release(fault)
            self.assertEqual(self.result(buyer), "OK")

    def test_a_pause_while_another_process_recovers(self) -> None:
        for buyer, fault in self.each_step(Kind.PAUSE, self.start_buying, CAPTURE):
            self.shop("recover")
            self.release(fault)
            self.assertEqual(self.result(buyer), "OK")

    def test_a_kill_of_the_recovery_of_an_abort(self) -> None:
        self.kill_recovery(after=AUTHORIZE, must_meet=b"/void ")

    def test_a_kill_of_the_recovery_of_a_commit(self) -> None:
        self.kill_recovery(after=b"COMMIT", must_meet=CAPTURE)

    def kill_recovery(self, after: bytes, must_meet: bytes) -> None:
        def crash() -> None:
            self.release(self.crash_checkout(Kind.LOST_REPLY, after))

        for recovery, fault in self.each_step(
                Kind.LOST_REPLY, lambda: self.start("recover"), must_meet, crash):
            self.kill(recovery)
            self.release(fault)


class EachStepOnAdyen(AdyenCase, EachStep):
    pass


class Outbox(ShopCase):
    def serve(self) -> Process:
        return self.start("serve")

    def stop(self, server: Process) -> None:
        server.terminate()
        self.assertEqual(self.result(server), "OK")

    def skip_the_lease(self) -> None:
        """Saves the 15 s for which a dead relay keeps its lock."""
        self.rig.sql("UPDATE trivet_lease SET until = 1 WHERE until > 0")

    def await_empty_outbox(self) -> None:
        """Also makes postponed messages due, which saves a minute."""
        self.wait_until(lambda: not self.rig.sql(
            "UPDATE outbox SET send_at = now() RETURNING key"))

    def test_a_kill_at_each_step_sends_each_mail_once(self) -> None:
        for kind in Kind.LOST_REPLY, Kind.LATE:
            for step in b"POST /mail ", b"DELETE FROM outbox":
                self.assertEqual(self.result(self.start_buying()), "OK")
                fault = Fault(kind, text=step)
                self.kill(self.reach(fault, self.serve))
                self.skip_the_lease()

                self.assertEqual(self.result(self.start_buying()), "OK")
                successor = self.serve()
                self.await_empty_outbox()
                self.stop(successor)
                self.release(fault)
                self.recover_and_audit()
        self.assertEqual(len(self.api.mails), 8)

    def test_a_mail_survives_an_outage_and_a_lost_reply(self) -> None:
        self.assertEqual(self.shop("buy", "1", "alice"), "OK")
        self.api.is_down = True
        server = self.serve()
        self.wait_until(lambda: not self.rig.sql(
            "SELECT key FROM outbox WHERE last_error IS NULL"))
        lost = self.rig.network.fault = Fault(Kind.LOST_REPLY, text=b"POST /mail ")
        lost.release.set()
        self.api.is_down = False
        self.await_empty_outbox()
        self.stop(server)
        self.recover_and_audit()
        self.assertTrue(lost.reached.is_set())

    def test_a_new_message_goes_before_those_that_have_failed(self) -> None:
        self.rig.sql("INSERT INTO outbox (message, last_error) "
                     "SELECT 'order=old', 'HTTP 422' FROM generate_series(1, 3)")
        self.assertEqual(self.shop("buy", "1", "alice"), "OK")
        server = self.serve()
        self.wait_until(lambda: len(self.api.mails) == 4)
        self.stop(server)
        self.assertEqual(self.api.mails, ["1", "old", "old", "old"])

    def test_a_rejected_message_holds_up_no_other(self) -> None:
        self.rig.sql("INSERT INTO outbox (message) VALUES ('nonsense')")
        self.assertEqual(self.shop("buy", "1", "alice"), "OK")
        servers = [self.serve(), self.serve()]
        self.wait_until(lambda: self.rig.sql("SELECT count(*) FROM outbox") == ["1"])
        for server in servers:
            self.kill(server)
        self.skip_the_lease()
        self.assertEqual(self.api.mails, ["1"])
        self.assertIn("HTTP 400", self.rig.sql("SELECT last_error FROM outbox")[0])


def main() -> None:
    if len(sys.argv) < 2:
        sys.exit(__doc__)
    ShopCase.program = sys.argv.pop(1)
    with temporary_rig() as ShopCase.rig:
        unittest.main(verbosity=2)


if __name__ == "__main__":
    main()
