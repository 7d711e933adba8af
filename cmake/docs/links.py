# SPDX-License-Identifier: Apache-2.0
"""A hook of mkdocs. It checks the manual's links, and redirects those that leave it.

A link to a header leads to the API reference. Any other leads to the file below
$TRIVET_REPOSITORY_URL, or else to a copy of it in the site's folder `files`.
"""
import html
import logging
import os
import re
from pathlib import Path
from typing import Any

from markdown import markdown as render  # type: ignore

ROOT = Path(__file__).resolve().parents[2]
LINK = re.compile(r"(?<!!)\[([^\]]*)\]\((?![a-z]+:)([^)\s]+)\)")
COPY = """<!doctype html><meta charset="utf-8"><title>{name}</title>
<style>:root {{ color-scheme: light dark }} pre {{ overflow: auto }}
body {{ font-family: sans-serif; max-width: 60rem; margin: auto; padding: 1rem }}
table {{ border-collapse: collapse }}
td, th {{ border: 1px solid gray; padding: .3rem }}
</style><p><a href="{to_site}index.html">trivet</a>: {name}</p>{body}"""
LINKED: set[Path] = set()
LOG = logging.getLogger("mkdocs.plugins.links")


def anchors_of(page: Path) -> set[str]:
    headings = re.findall(r"(?m)^#+ (.*)", page.read_text(encoding="utf-8"))
    return {re.sub(r"[^\w -]", "", h.lower()).replace(" ", "-") for h in headings}


def follow(source: Path, link: str) -> tuple[Path, str]:
    """Returns the link's file and anchor, and warns if either does not exist."""
    path, _, anchor = link.partition("#")
    target = (source.parent / path).resolve() if path else source
    if not target.exists() or (anchor and anchor not in anchors_of(target)):
        LOG.warning("%s: the link to %s leads nowhere", source, link)
    return target, anchor


def doxygen_name(header: Path) -> str:
    """Doxygen adds folders to the name of a header if another has the same name."""
    # The Doxyfile leaves out the headers below trivet/internal.
    headers = (ROOT / "include").rglob(header.name)
    internal = ROOT / "include/trivet/internal"
    namesakes = [other for other in headers if internal not in other.parents]
    shared = os.path.commonpath([namesake.parent for namesake in namesakes])
    name = header.relative_to(shared).as_posix()
    return name.replace("_", "__").replace("/", "_2").replace(".", "_8")


def url_outside(target: Path, to_site: str) -> str:
    path = target.relative_to(ROOT).as_posix()
    if path.startswith("include/") and target.suffix == ".h":
        return f"{to_site}api/{doxygen_name(target)}.html"
    if path.startswith("include/"):
        return f"{to_site}api/index.html"
    if "TRIVET_REPOSITORY_URL" in os.environ:
        return f"{os.environ['TRIVET_REPOSITORY_URL']}/{path}"
    LINKED.add(target)
    return f"{to_site}files/{path}.html"


def on_pre_build(**_: Any) -> None:
    # mkdocs does not build these pages, but readers of the repository start there.
    for name in ("README.md", "include/trivet/README.md", "src/README.md"):
        prose = (ROOT / name).read_text(encoding="utf-8").split("```")[::2]
        for link in LINK.finditer("".join(prose)):
            follow(ROOT / name, link[2])


def on_page_markdown(markdown: str, page: Any, files: Any, **_: Any) -> str:
    source = Path(page.file.abs_src_path).resolve()
    to_site = "../" * page.file.src_uri.count("/")
    pages = {Path(file.abs_src_path).resolve(): file.src_uri for file in files}

    def redirect(link: re.Match[str]) -> str:
        target, anchor = follow(source, link[2])
        fragment = f"#{anchor}" if anchor else ""
        if target in pages:
            return f"[{link[1]}]({to_site}{pages[target]}{fragment})"
        # As HTML, because mkdocs refuses a link to a file that it does not build.
        url = url_outside(target, to_site) + fragment
        return f'<a href="{html.escape(url)}">{link[1]}</a>'

    parts = markdown.split("```")  # Every second one is code.
    parts[::2] = [LINK.sub(redirect, part) for part in parts[::2]]
    return "```".join(parts)


def as_html(file: Path) -> str:
    text = file.read_text(encoding="utf-8")
    if file.suffix != ".md":
        return f"<h2>{html.escape(file.name)}</h2><pre>{html.escape(text)}</pre>"
    # Its own links lead to further files, which the site lacks.
    parts = text.split("```")
    parts[::2] = [LINK.sub(r"\1", part) for part in parts[::2]]
    return str(render("```".join(parts), extensions=["fenced_code", "tables", "toc"]))


def on_post_build(config: Any, **_: Any) -> None:
    for target in LINKED:
        name = target.relative_to(ROOT)
        files = sorted(target.iterdir()) if target.is_dir() else [target]
        files.sort(key=lambda file: file.suffix != ".md")
        copy = Path(config["site_dir"]) / "files" / f"{name}.html"
        copy.parent.mkdir(parents=True, exist_ok=True)
        body = "".join(as_html(file) for file in files if file.is_file())
        to_site = "../" * len(name.parts)
        copy.write_text(COPY.format(name=name, to_site=to_site, body=body), "utf-8")
