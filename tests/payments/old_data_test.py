# SPDX-License-Identifier: Apache-2.0
"""Usage: old_data_test.py SHOP

Runs the shop on tables and rows in the form that the example of release 0.12 stored.
"""

import shop_test

OLD_TABLES = """
DROP TABLE payment, webhook, outbox;
CREATE TABLE payment (
  resource text CHECK (resource <> ''),
  txn text,
  account text NOT NULL,
  order_id text NOT NULL,
  key uuid NOT NULL DEFAULT gen_random_uuid(),
  request text NOT NULL,
  id text NOT NULL DEFAULT '',
  state text NOT NULL DEFAULT 'unknown',
  created timestamptz NOT NULL DEFAULT now(),
  PRIMARY KEY (resource, txn));
CREATE TABLE outbox (
  key uuid PRIMARY KEY DEFAULT gen_random_uuid(),
  message text NOT NULL,
  send_at timestamptz NOT NULL DEFAULT now(),
  last_error text)"""


class OldData(shop_test.ShopCase):
    def test_unfinished_payments_and_mails_are_finished(self):
        self.rig.sql(OLD_TABLES)
        self.release(self.crash_checkout(shop_test.Kind.LOST_REPLY, b"COMMIT"))
        self.api.is_down = True  # So the next process cannot finish that payment.
        self.release(
            self.crash_checkout(shop_test.Kind.LOST_REPLY, shop_test.AUTHORIZE))
        self.api.is_down = False

        # The rows must have the values that release 0.12 would have written.
        account = self.rig.environment["SHOP_API"] + "/payments"
        self.assertEqual(
            self.rig.sql("SELECT resource, account, request, id, state FROM payment "
                         "ORDER BY order_id"),
            [f"resource.cards|{account}|order=1&card=card1&cents=1000|pay1|authorized",
             f"resource.cards|{account}|order=2&card=card2&cents=1000||unknown"])
        self.recover_and_audit()
        self.assertEqual(self.states(), ["captured", "voided"])

        server = self.start("serve")
        self.wait_until(lambda: self.api.mails == ["1"])
        self.kill(server)


if __name__ == "__main__":
    shop_test.main()
