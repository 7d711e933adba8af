# SPDX-License-Identifier: Apache-2.0
"""A hook of mkdocs. It adds the parts of the site that are outside src/manual."""
from pathlib import Path
from typing import Any

from mkdocs.structure.files import File
from mkdocs.structure.nav import Link

ROOT = Path(__file__).resolve().parents[2]


def on_files(files: Any, config: Any, **_: Any) -> Any:
    for path in ("examples/README.md", "CHANGELOG.md"):
        files.append(File(path, str(ROOT), config["site_dir"], False))
    return files


def on_nav(nav: Any, **_: Any) -> Any:
    # Doxygen writes this page later, so a strict build refuses it in mkdocs.yml.
    nav.items.append(Link("API reference", "api/index.html"))
    return nav
