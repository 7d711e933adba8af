# SPDX-License-Identifier: Apache-2.0
"""Usage: guide_test.py SHOP TOOL

Follows the steps of the example's README for an expired authorization.
"""

import pathlib
import re
import subprocess
import sys

import shop_test
from network import Kind

GUIDE = pathlib.Path(__file__).parents[2] / "examples/19_payments/README.md"
TOOL = sys.argv.pop(2)


class Guide(shop_test.ShopCase):
    def test_resolve_ends_the_report_of_an_expired_authorization(self):
        late = self.crash_checkout(Kind.LATE, shop_test.CAPTURE)
        self.api.expire_holds()
        self.release(late)
        self.assertRegex(self.shop("recover"), "^DATA_LOSS")

        guide = GUIDE.read_text()
        query = re.search(r"`(SELECT txn, order_id [^`]*)`", guide)[1]
        [row] = self.rig.sql(query)
        txn, order = row.split("|")
        self.assertEqual(order, "1")

        values = {"TXN": txn, "URL": self.rig.database_url}
        words = re.search(r"`trivet (txn resolve [^`]*)`", guide)[1].split()
        subprocess.run([TOOL, *(values.get(word, word) for word in words), "--yes"],
                       check=True)
        self.assertEqual(self.shop("recover"), "OK")


if __name__ == "__main__":
    shop_test.main()
