# SPDX-License-Identifier: Apache-2.0
"""A hook of mkdocs. It lets the site's search take a C++ name or a pasted error.

The search would read a colon as its own syntax, and find nothing. The theme reads
this setting when its script loads, which is before any `extra_javascript`.
"""
from typing import Any

SCRIPT = """<script>var __search = {transform: query =>
  (query.match(/\\w+/g) || []).map(word => word + "*").join(" ")}</script>"""


def on_post_page(output: str, **_: Any) -> str:
    return output.replace("</head>", SCRIPT + "</head>", 1)
