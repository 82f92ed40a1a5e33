"""Uses the page of `watershed serve` in headless Chromium. Prints one line for each check, like `pages.py`.

    python serve.py DIRECTORY HOST OTHER_HOST [CHECK...]

The first server has the example, and the second one has `marriage.ded`. Screenshots are saved in the directory.
"""

import base64
import http.server
import json
import pathlib
import random
import sys
import threading
import zlib

import pages

URL, OTHER = (f"http://{host}/" for host in sys.argv[2:4])
ROOT = pathlib.Path(__file__).parents[3]


class Explorer(pages.Page):
    """The open page. Each action waits for its answers."""

    def __init__(self, browser, url=URL, **options):
        super().__init__(browser, url, **options)
        self.wait()

    def wait(self):
        self.page.wait_for_selector("main:not(:has([aria-busy=true]))", timeout=120_000)

    def click(self, text, within="body"):
        self.page.locator(f"{within} button", has_text=text).first.click()
        self.wait()

    def fill(self, selector, text):
        self.page.fill(selector, text)
        self.wait()

    def shows(self, selector, text):
        found = " ".join(self.page.locator(selector).all_text_contents())
        assert text in found, f"{selector} has {found!r}, without {text!r}"

    def has_run(self, schedule):
        assert self.page.input_value("#schedule") == schedule, self.page.input_value("#schedule")

    def report(self):
        with self.context.expect_page() as opened:
            self.page.click("text=Full report")
        opened.value.wait_for_selector("table.trace")
        return opened.value

    def settled(self):
        assert all(url.startswith((URL, OTHER, "blob:")) for url in self.requests), self.requests
        assert not self.trouble, self.trouble
        assert self.wider_than_window() <= 0
        self.context.close()


def link(text, name="a.ded", **more):
    content = json.dumps({"files": [[name, text]], "options": {}, "schedule": "", **more})
    return URL + "#" + base64.urlsafe_b64encode(zlib.compress(content.encode())).decode()


def edit_and_check(browser):
    page = Explorer(browser)
    page.shows("#verdict h2", "diffluent: ")
    assert page.texts("#picture .arrow"), "the counterexample needs a click"
    assert page.page.locator("#colored > div").evaluate_all("lines => lines.every(line => line.offsetHeight === 20)"), "a line wraps"
    page.shot("serve-start")
    text = page.page.input_value("#text")
    page.fill("#text", text.replace("value(V)@next :- write(V)", "value(Typo)@next :- write(V)"))
    page.shows("#verdict h2", "No verdict")
    page.shows("#colored .error", "value(Typo)")
    word = page.page.locator("#colored .error .keyword").first.bounding_box()
    page.page.mouse.click(word["x"] + 1, word["y"] + 5)
    after_caret = page.page.eval_on_selector("#text", "text => text.value.slice(text.selectionStart)")
    assert after_caret.startswith("@next :- write"), f"the caret is not where the text is shown: {after_caret}"
    page.click("line 12", "#diagnostics")
    assert page.page.evaluate("getSelection().toString()") == "Typo"
    page.shot("serve-error")
    fixed = text.replace(", notin overwritten();", ";")
    page.fill("#text", fixed)
    page.shows("#verdict h2", "confluent: ")
    with page.page.expect_download() as download:
        page.click("Download")
    assert pathlib.Path(download.value.path()).read_text() == fixed
    page.settled()


def step_undo_and_jump(browser):
    page = Explorer(browser)
    page.click("Start over")
    page.click("Step without", "[data-node='0']")
    page.click("Step without", "[data-node='1']")
    page.shows(".effect", "+value(red)")
    page.click("Deliver write(red)")
    page.has_run("c1 ; c2 ; reg{write(#reg, red)}")
    page.shows(".fact", "step 3: reg sets value(red) on write(red)")
    page.click("Undo")
    page.has_run("c1 ; c2")
    page.click("Redo")
    page.click("Finish the run")
    page.shows(".outcome", "Permanently true: value(blue) at reg")
    page.page.click("#picture .step[data-step='1'] .bead")
    page.wait()
    page.shows("#where", "step 2 of")
    assert page.texts("#picture .now .bead") == ["2"]
    for box in page.page.locator(".offers input").all():
        box.check()
    page.shot("serve-step")
    page.click("together")
    page.has_run("c1 ; c2 ; reg{write(#reg, blue), write(#reg, red)}")
    page.page.keyboard.press("ArrowLeft")
    page.wait()
    page.shows("#where", "step 2 of 3")
    page.click("▶")
    text = page.page.input_value("#text")
    page.fill("#text", text.replace("red", "green"))
    page.shows("#where", "step 2 of 2")
    page.fill("#text", text)
    page.shows("#where", "step 3 of 3")
    page.settled()


def runs_of_a_verdict_and_what_must_arrive(browser):
    page = Explorer(browser, OTHER, color_scheme="dark")
    assert page.report().title().startswith("diffluent: ")
    page.click("Load run A")
    page.shows(".outcome", "runaway at n1")
    page.click("Load run B")
    page.settled()


def a_link_opens_on_another_server(browser):
    page = Explorer(browser, permissions=["clipboard-read", "clipboard-write"])
    page.click("Start over")
    text = page.page.input_value("#text") + "// größer\n"
    page.fill("#text", text)
    page.page.click("#options summary")
    page.fill("[name=crashes]", "1")
    page.page.select_option("[data-node='0'] select", label="crash")
    page.click("Step without", "[data-node='0']")
    page.click("Step without", "[data-node='1']")
    page.click("◀")
    page.click("Copy link")
    page.page.wait_for_selector("text=Copied")
    other = Explorer(browser, page.page.evaluate("navigator.clipboard.readText()").replace(URL, OTHER), width=600)
    other.has_run("c1 crash ; c2")
    other.shows("#where", "step 1 of 2")
    assert (other.page.input_value("#text"), other.page.input_value("[name=crashes]")) == (text, "1")
    other.shot("serve-narrow", whole=True)
    other.settled()
    page.settled()


def violations_load_with_their_inputs(browser):
    page = Explorer(browser, link((ROOT / "tests/corpus/paxos/mutant-no-promise-check.ded").read_text()))
    page.click("Load the run that violates")
    page.shows(".property.bad", "is violated: disagree(")
    assert page.page.eval_on_selector("#text", "text => text.scrollHeight === text.clientHeight"), "lines wrap differently"
    for width in [390, 1440]:
        page.page.set_viewport_size({"width": width, "height": 900})
        page.shot(f"serve-paxos-{width}", whole=True)
        # Otherwise, the names of the nodes cover the rows that have scrolled below them.
        page.page.evaluate("scrollTo(0, 0), document.getElementById('picture').scrollTo(0, 0)")
        page.is_legible("#picture")
    page.click("Start over")
    page.fill("#text", "nodes a; never bad; p(#a, ?v); bad() :- p(7);")
    page.click("Load the run that violates")
    page.shows(".property.bad", "is violated: bad(#a)")
    page.fill("#text", "nodes a; never bad; p(#a, ?v); bad() :- p(8);")
    assert not page.texts(".property")
    page.shows("#verdict h2", "violated: ")
    page.fill("#text", "nodes a; never bad; p(#a, 8); bad() :- p(8);")
    page.shows(".property.bad", "is violated: bad(#a)")
    page.settled()


def previews_equal_the_steps(browser):
    for seed in range(20):
        name = ["raft", "cache", "job-queue", "garbage-collector", "two-phase-commit"][seed % 5]
        # No run needs the verdict, whose search can take long.
        page = Explorer(browser)
        page.click("Start over")
        page.page.route("**/ask", lambda route: route.continue_() if route.request.post_data_json["walk"] else route.fulfill(json={"failure": ""}))
        page.fill("#text", (ROOT / f"examples/{name}.ded").read_text())
        choose = random.Random(seed).choice
        for step in range(12):
            previewed = page.page.locator(".offers li:has(.effect)")
            offer = choose(previewed.all() + 3 * previewed.filter(has_text="Deliver").all())
            preview = offer.locator(".effect").text_content()
            offer.locator("button").click()
            page.wait()
            assert page.texts(f"[data-step='{step}'] .effects") == [preview], (name, seed, step, preview)
        page.settled()


def the_state_and_its_columns(browser):
    page = Explorer(browser, link((ROOT / "examples/raft.ded").read_text(), options={"const": "bug=any_log"}))
    page.click("Start over")
    page.shows("[data-node='0'] .fact", "role(name: follower)")
    assert not page.texts(".property.bad")
    page.shot("serve-raft-start")
    page.click("Load the run that violates")
    voted = page.page.locator("#picture th", has_text="voted")
    assert not voted.is_visible()
    page.shot("serve-raft")
    page.page.get_by_label("voted").check()
    page.click("◀")
    assert voted.is_visible()
    page.settled()


def programs_and_links_inject_nothing(browser):
    attack = "\"'></textarea><img src=x onerror=alert(1)>"
    scripted = (ROOT / "tests/system/browser/scripted.ded").read_text()
    page = Explorer(browser, link(scripted, attack, schedule=json.dumps(attack)))

    def is_text_in(selector):
        page.shows(selector, "alert(")
        assert page.page.locator("img, [onload], [onerror], section script").count() == 0, selector

    is_text_in("#notes")
    page.click("Load run A")
    for selector in ["#verdict", "#state", "#picture", "#notes", "#colored", "#file"]:
        is_text_in(selector)
    page.shot("serve-scripted")
    assert page.report().locator("img, [onload]").count() == 0
    page.fill("#text", 'include "<img onerror=alert(1)>";')
    is_text_in("#diagnostics")
    assert not page.trouble, page.trouble
    # Even markup that gets into the page cannot run.
    page.page.evaluate("document.body.append(Object.assign(document.createElement('script'), {text: 'document.title = 1'}))")
    assert page.page.title() == "Watershed"
    page.context.close()


def damaged_links_are_ignored(browser):
    for url in [URL + "#%%%", link("p(#a);")[:-12], link(7), link("", options=None), link(" " * 50_000_000)]:
        page = Explorer(browser, url)
        page.shows("#notice", "The link is damaged")
        page.shows("#verdict h2", "diffluent: ")
        page.settled()


def newer_links_are_refused(browser):
    Explorer(browser, link("p(#a);", version=2)).shows("#notice", "This link is newer than Watershed")


def other_origins_are_refused(browser):
    class Site(http.server.BaseHTTPRequestHandler):
        def do_GET(self):
            self.wfile.write(f"HTTP/1.0 200 OK\r\nContent-Type: text/html\r\n\r\n<iframe src={URL}></iframe>"
                             f"<form method=post action={URL}start><button>go</button></form>".encode())

    site = http.server.ThreadingHTTPServer(("127.0.0.1", 0), Site)
    threading.Thread(target=site.serve_forever, daemon=True).start()
    page = browser.new_page()
    page.goto(f"http://127.0.0.1:{site.server_port}/")
    assert page.frames[1].locator("#editor").count() == 0
    with page.expect_navigation() as posted:
        page.click("button")
    assert posted.value.status == 403
    # Chromium resolves this name to 127.0.0.1, like a name that an attacker has rebound.
    assert page.goto(URL.replace("127.0.0.1", "evil.localhost")).status == 403
    page.close()


sys.exit(pages.main([
    edit_and_check, step_undo_and_jump, runs_of_a_verdict_and_what_must_arrive, a_link_opens_on_another_server,
    violations_load_with_their_inputs, programs_and_links_inject_nothing, damaged_links_are_ignored,
    newer_links_are_refused, other_origins_are_refused, previews_equal_the_steps, the_state_and_its_columns,
], sys.argv[4:]))
