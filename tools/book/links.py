"""Checks that each link of the rendered book leads to a page, and to an anchor on it. Usage: links.py DIRECTORY"""

import sys
from html.parser import HTMLParser
from pathlib import Path
from urllib.parse import unquote, urlsplit


class Page(HTMLParser):
    def __init__(self, path):
        super().__init__()
        self.anchors, self.links = {""}, []
        self.feed(path.read_text(encoding="utf-8"))

    def handle_starttag(self, tag, attributes):
        attributes = dict(attributes)
        self.anchors.add(attributes.get("id"))
        self.links += filter(None, [attributes.get("href") if tag == "a" else attributes.get("src")])


book = Path(sys.argv[1]).resolve()
pages = {path: Page(path) for path in sorted(book.glob("*.html")) if path.name not in ("print.html", "404.html")}
dead = []
for path, page in pages.items():
    for link in map(urlsplit, page.links):
        target = (book / unquote(link.path)).resolve() if link.path else path
        has_anchor = target not in pages or unquote(link.fragment) in pages[target].anchors
        if not link.scheme and not (book in target.parents and target.exists() and has_anchor):
            dead.append(f"{path.name}: dead link {link.geturl()}")
print("\n".join(dead) or f"{sum(len(page.links) for page in pages.values())} links on {len(pages)} pages lead somewhere")
sys.exit(1 if dead or not pages else 0)
