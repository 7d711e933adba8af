# SPDX-License-Identifier: Apache-2.0
"""A mock of a payment provider and of a mail service.

    POST /payments             authorizes; needs an Idempotency-Key
    POST /payments/ID/capture  captures; honors an Idempotency-Key
    POST /payments/ID/void     voids; honors an Idempotency-Key
    GET  /payments/ID          shows the state
    POST /mail                 sends a mail; needs an Idempotency-Key

MockApi behaves like Stripe, and AdyenLikeApi like Adyen. Neither uses the real
provider's paths or formats. They have no search, and cannot void an authorization
that they have not yet received.
"""

import dataclasses
import http.server
import threading
import urllib.parse
from typing import Callable

# Cents, held or captured. The card "stolen" is always declined, and the card "3ds"
# needs the customer's action.
CARD_LIMIT = 10_000

Reply = tuple[int, str]
Form = dict[str, str]
Webhook = tuple[str, str, bool]  # The payment, the event and its success.


@dataclasses.dataclass
class Payment:
    order: str
    card: str
    cents: int
    state: str


class MockApi:
    """Answers a capture or void with its result, and has a status query."""

    def __init__(self) -> None:
        self.lock = threading.RLock()
        self.payments: dict[str, Payment] = {}
        self.mails: list[str] = []  # The order of each mail.
        # The first request with each idempotency key, and its reply.
        self.keys: dict[str, tuple[str, Reply]] = {}
        self.is_down = False
        # These replace the replies of the next authorizations, which take effect.
        self.gateway_errors: list[Reply] = []
        # This many new requests fail with a 500, which is stored with their key.
        self.internal_errors = 0
        # If set, the next authorization waits for this event, as for a slow bank.
        self.slow_bank: threading.Event | None = None

    def set_state(self, name: str, state: str) -> None:
        self.payments[name].state = state

    def expire_holds(self) -> None:
        with self.lock:
            for name, payment in self.payments.items():
                if payment.state == "authorized":
                    self.set_state(name, "expired")

    def answer(self, method: str, path: str, key: str, body: str) -> Reply:
        if self.is_down:
            return 503, "try again later"
        match [method, *path.split("/")[1:]]:
            case ["POST", "payments" | "mail"] if not key:
                return 400, "the header Idempotency-Key is missing"
            case ["POST", "payments"]:
                reply = self._once(key, path, body, self._authorize)
                return self.gateway_errors.pop() if self.gateway_errors else reply
            case ["POST", "payments", name, "capture"] if name in self.payments:
                return self._once(key, path, body,
                                  lambda _: self._end(name, "captured"))
            case ["POST", "payments", name, "void"] if name in self.payments:
                return self._once(key, path, body, lambda _: self._end(name, "voided"))
            case ["GET", "payments", name] if name in self.payments:
                return self._read(name)
            case ["POST", "mail"]:
                return self._once(key, path, body, self._mail)
        return 404, "not found"

    def _once(self, key: str, path: str, body: str,
              run: Callable[[Form], Reply]) -> Reply:
        if not key:
            return self._run(body, run)
        request = f"{path} {body}"
        with self.lock:
            if key in self.keys:
                first_request, reply = self.keys[key]
                return reply if request == first_request else (422, "the key is in use")
            self.keys[key] = request, (409, "a request with this key is running")
        reply = self._run(body, run)
        with self.lock:
            self.keys[key] = request, reply
        return reply

    def _run(self, body: str, run: Callable[[Form], Reply]) -> Reply:
        with self.lock:
            if self.internal_errors > 0:
                self.internal_errors -= 1
                return 500, "internal error"
        try:
            return run(dict(urllib.parse.parse_qsl(body)))
        except (KeyError, ValueError) as error:
            return 400, f"invalid request: {error!r}"

    def _authorize(self, form: Form) -> Reply:
        payment = Payment(form["order"], form["card"], int(form["cents"]), "authorized")
        if payment.cents <= 0:
            return 400, "the amount must be positive"
        with self.lock:
            bank, self.slow_bank = self.slow_bank, None
        if bank:
            bank.wait()
        with self.lock:
            used = sum(other.cents for other in self.payments.values()
                       if other.card == payment.card
                       and other.state in ("authorized", "captured"))
            if payment.card == "stolen" or used + payment.cents > CARD_LIMIT:
                payment.state = "declined"
            elif payment.card == "3ds":
                payment.state = "requires_action"
            name = f"pay{len(self.payments) + 1}"
            self.payments[name] = payment
            code = 402 if payment.state == "declined" else 200
            return code, f"{name} {payment.state}"

    def _end(self, name: str, state: str) -> Reply:
        with self.lock:
            if self.payments[name].state != "authorized":
                return 400, "the payment is not authorized"
            self.set_state(name, state)
            return self._read(name)

    def _read(self, name: str) -> Reply:
        return 200, f"{name} {self.payments[name].state}"

    def _mail(self, form: Form) -> Reply:
        with self.lock:
            self.mails.append(form["order"])
        return 200, "sent"


class AdyenLikeApi(MockApi):
    """Accepts every capture and void, and reports the result only in a webhook."""

    EVENTS = {"captured": "CAPTURE", "voided": "CANCELLATION", "expired": "EXPIRE"}

    def __init__(self, send_webhook: Callable[[Webhook], object]) -> None:
        super().__init__()
        self.send_webhook = send_webhook

    def set_state(self, name: str, state: str) -> None:
        super().set_state(name, state)
        self.send_webhook((name, self.EVENTS[state], True))

    def _end(self, name: str, state: str) -> Reply:
        with self.lock:
            if self.payments[name].state == "authorized":
                self.set_state(name, state)
            else:
                self.send_webhook((name, self.EVENTS[state], False))
        return 202, "received"

    def _read(self, name: str) -> Reply:
        return 501, "there is no status query"


class MockServer(http.server.ThreadingHTTPServer):
    """Serves a MockApi on a free port of loopback."""

    request_queue_size = 128

    def __init__(self) -> None:
        super().__init__(("127.0.0.1", 0), Handler)
        self.api = MockApi()
        threading.Thread(target=self.serve_forever, daemon=True).start()


class Handler(http.server.BaseHTTPRequestHandler):
    server: MockServer

    def do_POST(self) -> None:
        body = self.rfile.read(int(self.headers.get("Content-Length", 0))).decode()
        key = self.headers.get("Idempotency-Key", "")
        code, text = self.server.api.answer(self.command, self.path, key, body)
        try:
            self.send_response_only(code)
            self.send_header("Content-Length", str(len(text.encode())))
            self.end_headers()
            self.wfile.write(text.encode())
        except ConnectionError:
            pass  # The client has given up.

    do_GET = do_POST
