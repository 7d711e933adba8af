# SPDX-License-Identifier: Apache-2.0
"""A hook of mkdocs. It checks the manual's links, and redirects those that leave it.

A link to a header leads to the API reference. Any other leads to the file below
$TRIVET_REPOSITORY_URL, or else in the checkout that has the site in build/docs.
"""
import html
import logging
import os
import re
from pathlib import Path
from typing import Any

ROOT = Path(__file__).resolve().parents[2]
MANUAL = ROOT / "src" / "manual"
LINK = re.compile(r"(?<!!)\[([^\]]*)\]\((?![a-z]+:)([^)\s]+)\)")
LOG = logging.getLogger("mkdocs.plugins.links")


def anchors_of(page: Path) -> set[str]:
    headings = re.findall(r"(?m)^#+ (.*)", page.read_text(encoding="utf-8"))
    return {re.sub(r"[^\w -]", "", h.lower()).replace(" ", "-") for h in headings}


def url_outside(target: Path, to_site: str) -> str:
    path = target.relative_to(ROOT).as_posix()
    if path.startswith("include/") and target.suffix == ".h":
        return f"{to_site}api/{target.stem.replace('_', '__')}_8h.html"
    if path.startswith("include/"):
        return f"{to_site}api/index.html"
    return f"{os.environ.get('TRIVET_REPOSITORY_URL', to_site + '../..')}/{path}"


def on_page_markdown(markdown: str, page: Any, **_: Any) -> str:
    source = Path(page.file.abs_src_path)
    to_site = "../" * (len(source.relative_to(MANUAL).parts) - 1)

    def redirect(link: re.Match[str]) -> str:
        path, _, anchor = link[2].partition("#")
        target = (source.parent / path).resolve() if path else source
        if not target.exists() or (anchor and anchor not in anchors_of(target)):
            LOG.warning("%s: the link to %s leads nowhere", source, link[2])
        if MANUAL in target.parents:
            return link[0]
        # As HTML, because mkdocs refuses a link to a file that it does not build.
        return f'<a href="{html.escape(url_outside(target, to_site))}">{link[1]}</a>'

    parts = markdown.split("```")  # Every second one is code.
    parts[::2] = [LINK.sub(redirect, part) for part in parts[::2]]
    return "```".join(parts)
