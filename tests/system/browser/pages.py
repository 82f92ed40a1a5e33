"""Opens web pages in headless Chromium and checks them. Prints one line for each check: `ok NAME` or `failed NAME: why`.

    python pages.py DIRECTORY [CHECK...]

The directory contains the pages that `tests/system/browser.rs` has written. If WATERSHED_SCREENSHOTS is set, screenshots are saved
there, too. Without names of checks, all of them run.
"""

import os
import pathlib
import shutil
import sys

from playwright.sync_api import sync_playwright

DIRECTORY = pathlib.Path(sys.argv[1])
LAYOUT = pathlib.Path(__file__).with_name("layout.js").read_text()
# These options keep the browser itself from using the network.
QUIET = [
    "--no-sandbox", "--disable-gpu", "--disable-quic", "--no-first-run",
    "--disable-background-networking", "--disable-component-update", "--disable-sync",
]


class Page:
    """An open page, with its requests, console messages and errors."""

    def __init__(self, browser, name, width=1440, height=900, **options):
        self.context = browser.new_context(viewport={"width": width, "height": height}, **options)
        self.page = self.context.new_page()
        self.requests, self.trouble = [], []
        self.page.on("request", lambda request: self.requests.append(request.url))
        self.page.on("pageerror", lambda error: self.trouble.append(f"error: {error}"))
        self.page.on("console", lambda message: self.trouble.append(f"console: {message.text}"))
        self.page.on("dialog", lambda dialog: (self.trouble.append(f"dialog: {dialog.message}"), dialog.dismiss()))
        self.name = name
        self.url = name if name.startswith("http:") else (DIRECTORY / name).as_uri()
        self.page.goto(self.url)

    def shot(self, name, whole=False):
        if "WATERSHED_SCREENSHOTS" in os.environ:
            self.page.screenshot(path=DIRECTORY / f"{name}.png", full_page=whole)

    def texts(self, selector):
        return self.page.locator(selector).all_text_contents()

    def flaws(self, within="body"):
        """Returns what is wrong with the layout, each as `kind: where`."""
        excess = self.wider_than_window()
        return ([f"overflow: {excess} px"] if excess > 0 else []) + self.page.eval_on_selector(within, LAYOUT)

    def is_legible(self, within="body"):
        flaws = self.flaws(within)
        assert not flaws, f"{self.name[:40]} at {self.page.viewport_size['width']} px has {len(flaws)} flaws: {flaws[:5]}"

    def wider_than_window(self):
        return self.page.evaluate("document.documentElement.scrollWidth - document.documentElement.clientWidth")

    def settled(self):
        """Closes the page. It must not have loaded anything, printed to the console, or caused an error."""
        assert self.requests == [self.url], f"requests: {self.requests}"
        assert not self.trouble, self.trouble
        self.context.close()


def two_runs_and_their_reasons(browser):
    page = Page(browser, "marriage.html")
    assert page.page.title().startswith("diffluent: "), page.page.title()
    assert page.texts(".trace .part") == ["Both runs", "Run A", "Run B"], page.texts(".trace .part")
    assert page.texts(".bead") == ["1", "2a", "3a", "1", "2b"], page.texts(".bead")
    assert set(page.texts(".bead.cited")) >= set(page.texts(".badge"))
    for pair in [".fork .sheet", ".chart"]:
        left, right = (part.bounding_box() for part in page.page.locator(pair).all())
        assert left["y"] == right["y"] and left["x"] + left["width"] <= right["x"], (left, right)
    assert page.page.locator(".chart:has(.arrow.racer0):has(.arrow.racer1)").count() == 2
    column = page.page.locator(".fork th.state", has_text="runaway").first
    assert column.is_visible()
    page.page.get_by_label("runaway").uncheck()
    assert not column.is_visible()
    page.is_legible()
    page.shot("marriage", whole=True)
    page.page.locator("a.badge").first.click()
    assert page.texts(".step:target .number") == page.texts("a.badge")[:1]
    page.page.locator(".reason .rule a").first.click()
    assert page.texts(".reason .rule code")[0] in page.texts(".line:target")[0]
    page.settled()


def legible_on_desktops_and_phones(browser):
    for name in ["raft", "convergence", "divergence", "restart", "proof"]:
        if name == "proof" and not (DIRECTORY / "proof.html").exists():
            continue  # This build has no Z3.
        page = Page(browser, f"{name}.html")
        assert bool(page.texts("tr.step")) == (name != "proof"), name
        for width in [1440, 390]:
            page.page.set_viewport_size({"width": width, "height": 900})
            for scheme in ["light", "dark"]:
                page.page.emulate_media(color_scheme=scheme)
                page.shot(f"{name}-{width}-{scheme}")
                page.is_legible()
        page.settled()


def bad_layouts_are_noticed(browser):
    page = Page(browser, "marriage.html", width=390, bypass_csp=True)
    for kind, style in [
        ("overlap", ".trace .effects { margin-top: -10px; }"),
        ("cut", ".asked { white-space: nowrap; overflow: hidden; text-overflow: ellipsis; }"),
        ("cut", ".sheet { max-height: 5rem; overflow: auto; }"),
        ("overflow", ".trace { min-width: 30rem; }"),
        ("overlap", ".chart .effect { transform: translateY(-12px); }"),
    ]:
        page.is_legible()
        added = page.page.add_style_tag(content=style)
        assert any(flaw.startswith(f"{kind}:") for flaw in page.flaws()), style
        added.evaluate("style => style.remove()")
    page.settled()


def header_has_the_command(browser):
    page = Page(browser, "restart.html")
    command = page.page.inner_text("header .asked")
    assert command == "watershed check benchmarks/search/snapshot-limbo.ded --restarts 1 --faulty f2", command
    assert any("RESTARTS" in fault for fault in page.texts(".trace .fault"))
    page.settled()


def rounds_with_and_without_faults(browser):
    page = Page(browser, "faults.html")
    assert page.texts(".trace .part")[1] == "Without faults", page.texts(".trace .part")
    for run in [".pair > :first-child", ".pair > :last-child"]:
        assert {label.split(".")[0] for label in page.texts(f"{run} .number")} == set("123456"), run
        assert 0 < len(page.texts(f"{run} .cited .number")) < len(page.texts(f"{run} .number")), run
    faults = page.texts(".pair > :first-child .trace .fault")
    assert "CRASHES" in faults and any(fault.startswith("LOST") for fault in faults), faults
    assert not page.texts(".pair > :last-child .fault")
    for width in [1440, 390]:
        page.page.set_viewport_size({"width": width, "height": 900})
        page.is_legible()
    page.settled()


def dark_and_light_differ(browser):
    contrast = """(element) => {
        const level = (text) => { const [r, g, b] = text.match(/[0-9.]+/g).map(Number).map(c => c / 255)
            .map(c => c <= 0.03928 ? c / 12.92 : ((c + 0.055) / 1.055) ** 2.4);
            return 0.2126 * r + 0.7152 * g + 0.0722 * b; };
        const behind = (one) => { const color = getComputedStyle(one).backgroundColor;
            return color === 'rgba(0, 0, 0, 0)' ? behind(one.parentElement) : color; };
        const paper = level(behind(element)), ink = level(getComputedStyle(element)[element instanceof SVGElement ? 'fill' : 'color']);
        return (Math.max(ink, paper) + 0.05) / (Math.min(ink, paper) + 0.05);
    }"""
    for name, selectors in [
        ("marriage", ["body", "h1", "a", ".note", ".decision p", ".cited .effects", ".last .marked", ".badge"]),
        ("convergence", [".conditions li", ".refusal"]),
        ("faults", [".trace .part", ".cited .fault"]),
    ]:
        page = Page(browser, f"{name}.html")
        ratios = {}
        for scheme in ["light", "dark"]:
            page.page.emulate_media(color_scheme=scheme)
            ratios[scheme] = {selector: page.page.eval_on_selector(selector, contrast) for selector in selectors}
            assert min(ratios[scheme].values()) >= 4.5, f"{name}, {scheme}: too little contrast in {ratios[scheme]}"
        assert ratios["light"] != ratios["dark"], ratios
        page.settled()


def zoomed_to_200_percent(browser):
    # At 200 %, a page has only half the width and height of the window.
    page = Page(browser, "marriage.html", width=720, height=450, device_scale_factor=2)
    page.is_legible()
    page.shot("marriage-200-percent")
    page.shot("marriage-200-percent-whole", whole=True)
    page.settled()


def on_paper(browser):
    # The size of an A4 page without its margins.
    for name in ["marriage", "wide", "violated", "faults"]:
        page = Page(browser, f"{name}.html", width=718, height=1040)
        page.page.emulate_media(media="print")
        page.is_legible()
        page.shot(f"{name}-paper", whole=True)
        page.settled()


def symbols_are_text(browser):
    for name in sorted(path.name for path in DIRECTORY.glob("scripted*.html")):
        page = Page(browser, name)
        page.page.locator("tr.step").first.hover()
        assert page.page.title() != "taken"
        assert page.page.locator("script").count() == 0, "the page has a script"
        assert page.page.locator("img, iframe, object, embed, svg [onload], [onerror], a[href^='javascript']").count() == 0
        text = page.page.locator("#program").text_content()
        assert "<script>document.title='taken'</script>" in text, "the symbol is not shown as text"
        page.shot(name.removesuffix(".html"))
        page.settled()


def nothing_else_may_run(browser):
    page = Page(browser, "marriage.html")
    page.page.evaluate("""() => {
        const script = document.createElement('script'); script.textContent = 'document.title = "taken"'; document.body.append(script);
        const image = new Image(); image.src = 'https://example.invalid/x.png'; document.body.append(image); }""")
    page.page.wait_for_timeout(100)
    assert page.page.title() != "taken", "the policy lets a foreign script run"
    assert any("Content Security Policy" in line for line in page.trouble), page.trouble
    page.context.close()


def long_runs_on_six_nodes(browser):
    page = Page(browser, "wide.html")
    nodes, steps = len(page.texts(".chart:last-child .node")), len(page.texts("tr.step"))
    assert nodes == 6 and steps >= 40, (nodes, steps)
    for width in [390, 1280, 1920]:
        page.page.set_viewport_size({"width": width, "height": 900})
        page.is_legible()
    page.page.locator("tr.step").last.scroll_into_view_if_needed()
    assert abs(page.page.locator(".trace thead").last.bounding_box()["y"]) <= 1, "the names of the nodes scroll away"
    page.shot("wide")
    page.settled()


def other_pages_open(browser):
    for name in ["violated.html", "faults.html", "coordinate.html", "explored.html", "replayed.html", "bound.html"]:
        page = Page(browser, name)
        assert page.page.locator("h1").count() == 1 and page.page.locator("main section").count() >= 2, name
        targets = page.page.eval_on_selector_all("a[href^='#']", "all => all.filter(one => !document.getElementById(one.getAttribute('href').slice(1))).map(one => one.outerHTML)")
        assert not targets, f"{name}: links that lead nowhere: {targets[:3]}"
        twice = page.page.evaluate("""() => { const all = [...document.querySelectorAll('[id]')].map(one => one.id);
            return all.filter((id, index) => all.indexOf(id) !== index); }""")
        assert not twice, f"{name}: duplicate IDs: {twice[:3]}"
        assert page.wider_than_window() <= 0, f"{name}: {page.wider_than_window()} px too wide"
        page.shot(name.removesuffix(".html"), whole=True)
        page.settled()


CHECKS = [
    two_runs_and_their_reasons, legible_on_desktops_and_phones, bad_layouts_are_noticed, header_has_the_command,
    rounds_with_and_without_faults, dark_and_light_differ, zoomed_to_200_percent, on_paper,
    symbols_are_text, nothing_else_may_run, long_runs_on_six_nodes, other_pages_open,
]


def main(checks, names):
    known = {check.__name__: check for check in checks}
    checks = [known[name] for name in names] or checks
    failed = 0
    with sync_playwright() as playwright:
        browser = playwright.chromium.launch(executable_path=shutil.which("chromium"), args=QUIET)
        for check in checks:
            try:
                check(browser)
                print(f"ok {check.__name__}")
            except Exception as error:  # an exception is a failure, too
                failed += 1
                print(f"failed {check.__name__}: {type(error).__name__}: {error}")
        browser.close()
    print(f"{len(checks)} checks, {failed} failed")
    return 1 if failed else 0


if __name__ == "__main__":
    sys.exit(main(CHECKS, sys.argv[2:]))
