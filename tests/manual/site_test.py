# SPDX-License-Identifier: Apache-2.0
"""Opens the site in Chromium, searches it, and follows links into the reference.

    python3 tests/manual/site_test.py build/docs
"""
import functools
import http.server
import re
import sys
import threading
from pathlib import Path

from selenium import webdriver
from selenium.webdriver.chrome.service import Service
from selenium.webdriver.common.by import By
from selenium.webdriver.support.ui import WebDriverWait

# Returns the first row of each table that reaches beyond its column of text. It
# measures the row, because the theme lets a table scroll inside a box that fits.
WIDE_TABLES = """
const right = element => element.getBoundingClientRect().right;
return [...document.querySelectorAll("table:not([class]), table.markdownTable")]
  .map(table => table.rows[0])
  .filter(row => row && right(row) > right(row.closest("article, body")) + 1)
  .map(row => row.innerText);
"""


class QuietHandler(http.server.SimpleHTTPRequestHandler):
    def log_message(self, *_: object) -> None:
        pass


def start_browser() -> webdriver.Chrome:
    options = webdriver.ChromeOptions()
    for flag in (
        "--headless=new",
        "--no-sandbox",  # It cannot start as root otherwise.
        "--no-proxy-server",
        "--disable-background-networking",
        "--host-resolver-rules=MAP * ~NOTFOUND, EXCLUDE 127.0.0.1",
        "--window-size=1400,1000",
    ):
        options.add_argument(flag)
    return webdriver.Chrome(service=Service("/usr/bin/chromedriver"), options=options)


def check_search(browser: webdriver.Chrome, site: str) -> None:
    browser.get(f"{site}/index.html")
    wait = WebDriverWait(browser, 120)
    wait.until(lambda _: "Type to start" in browser.page_source)
    browser.find_element(By.NAME, "query").send_keys("fencing token")
    result = "a.md-search-result__link[href*='leases-and-fencing-tokens']"
    wait.until(lambda _: browser.find_element(By.CSS_SELECTOR, result).is_displayed())
    browser.find_element(By.CSS_SELECTOR, result).click()
    wait.until(lambda _: browser.title.startswith("Leases and fencing tokens"))
    picture = browser.find_element(By.CSS_SELECTOR, "article img")
    wait.until(lambda _: picture.get_property("naturalWidth"))


def check_search_for_code(browser: webdriver.Chrome, site: str) -> None:
    wait = WebDriverWait(browser, 120)
    for query in ("Locks::Open", "DEADLINE_EXCEEDED: votes", "CMAKE_PREFIX_PATH"):
        browser.get(f"{site}/index.html")
        wait.until(lambda _: "Type to start" in browser.page_source)
        browser.find_element(By.NAME, "query").send_keys(query)
        result = "a.md-search-result__link[href*='troubleshooting']"
        wait.until(lambda _: browser.find_element(By.CSS_SELECTOR, result))


def check_tables_fit(browser: webdriver.Chrome, site: str, folder: Path) -> None:
    pages = [
        page.relative_to(folder).as_posix()
        for page in sorted(folder.rglob("*.html"))
        if "<table>" in page.read_text("utf-8")
    ]
    assert "concepts/guarantees.html" in pages
    too_wide = []
    for page in [*pages, "api/index.html"]:
        browser.get(f"{site}/{page}")
        assert browser.execute_script("return window.innerWidth") <= 1400
        too_wide += [f"{page}: {row}" for row in browser.execute_script(WIDE_TABLES)]
    assert not too_wide, f"tables that overflow at 1,400 pixels: {too_wide}"


def check_reference(folder: Path) -> None:
    for page in folder.glob("*/*.html"):
        for name in re.findall(r'href="\.\./([^"#]+)', page.read_text("utf-8")):
            assert (folder / name).exists(), f"{page} links to {name}"
    classes = list(folder.glob("api/classtrivet_*.html"))
    assert classes
    bare = [
        page.name
        for page in classes
        if "-members" not in page.name
        and "Detailed Description" not in page.read_text("utf-8")
    ]
    assert not bare, f"classes without an overview: {bare}"


def check_runbooks_of_alerts(folder: Path) -> None:
    rules = (folder / "operate/alerts.yml").read_text("utf-8").split("- alert: ")[1:]
    assert rules
    for rule in rules:
        link = re.search(r"runbook: (\S+)\.md#?(\S*)", rule)
        assert link, f"no runbook for {rule}"
        page = (folder / f"{link[1]}.html").read_text("utf-8")
        assert not link[2] or f'id="{link[2]}"' in page, f"no heading for {link[0]}"


def main() -> None:
    check_runbooks_of_alerts(Path(sys.argv[1]))
    check_reference(Path(sys.argv[1]))
    handler = functools.partial(QuietHandler, directory=sys.argv[1])
    with http.server.ThreadingHTTPServer(("127.0.0.1", 0), handler) as server:
        threading.Thread(target=server.serve_forever, daemon=True).start()
        with start_browser() as browser:
            site = f"http://127.0.0.1:{server.server_port}"
            check_search(browser, site)
            check_search_for_code(browser, site)
            check_tables_fit(browser, site, Path(sys.argv[1]))
    print("the site's search and its links work, and its tables fit")


if __name__ == "__main__":
    main()
