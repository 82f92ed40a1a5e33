# Commands for developers. `make` without a target lists them.

CARGO ?= cargo
# Number of random programs in `test-all`, which also scales its fuzzing. In `test`, each test has its own default.
RANDOM_PROGRAMS ?= 200000
# The seed of `test-all`, which is new each time. `make test-all SEED=N` repeats a run.
SEED := $(strip $(shell od -An -N4 -tu4 /dev/urandom))
RANDOMIZED = WATERSHED_FULL=1 WATERSHED_SLOW=1 WATERSHED_SEED=$(SEED) PROPTEST_RNG_SEED=$(SEED) WATERSHED_RANDOM=$(RANDOM_PROGRAMS)
# `make Z3=no …` builds without Z3, which limits `prove` to the built-in theorems.
export Z3 ?= yes
OPTIONS = --locked $(if $(filter no,$(Z3)),,--features z3)
# The command alone, without the crates that only tests need.
COMMAND = $(OPTIONS) --package watershed-cli
# The same with the features of the tests, so that both share the compiled crates.
DEBUG_COMMAND = $(COMMAND) --features testing
# The Python files that are older than the lints are exempt from them, and tests need no types.
PYTHON_FILES = $(filter-out $(shell cat .ci/unlinted.txt),$(shell git ls-files '*.py'))
# The longest campaigns. `make test` checks one sample of each, and `make slow` another.
CAMPAIGNS = what_is_proved_of mixed::tools:: declarations::each_plan \
	keyed::random unknowns::random::all_valuations no_answer_of_a_random_program
FUZZ = $(CARGO) run $(COMMAND) --example fuzz --
SURVEY = python3 benchmarks/survey/survey.py

# The tests start hundreds of adapters, and the wrapper of pyenv is slower than they are.
ifneq ($(findstring pyenv/shims,$(shell command -v python3)),)
export PATH := $(subst $(shell pyenv root)/shims,$(dir $(shell pyenv which python3)),$(PATH))
endif

.PHONY: help demo setup build install dist lint test quick survey survey-quick survey-needs slow browser book fuzz examples test-all bench

help:
	@echo "make demo      build watershed and show a race and its repair (five to ten minutes)"
	@echo "make install   install the watershed command"
	@echo "make quick     run the fast tests, for example after a change in the explorer (about 2 minutes)"
	@echo "make test      run the tests with fixed seeds, and a sample of each slow campaign"
	@echo "make survey    repeat each search and proof that we claim, and compare its work with the baseline"
	@echo "make slow      run the slow tests, which make test leaves out"
	@echo "make browser   test the web pages in a headless Chromium, which it installs"
	@echo "make book      render the book into target/book with mdBook, and check its links"
	@echo "make fuzz      run each parser of user input on thousands of mutated inputs (2 minutes)"
	@echo "make examples  install four published libraries, and drive them (needs Node.js)"
	@echo "make test-all  run all tests with a new seed and $(RANDOM_PROGRAMS) random programs, and fuzz for a long time (hours)"
	@echo "make lint      check the formatting and the lints"
	@echo "make bench     compare watershed with other model checkers, and update benchmarks/README.md (needs SPIN)"
	@echo "make dist      build a source distribution, and from it an archive and a wheel, in dist/, and test them"
	@echo "make setup     install Z3, clingo and cvc5, or say what is missing"

setup:
	@.ci/setup --answer-sets

demo:
	@.ci/setup
	@echo "building …"
	@$(CARGO) build $(DEBUG_COMMAND) --quiet
	@docs/demo.sh

build:
	@.ci/setup
	$(CARGO) build $(COMMAND) --release

# Cargo installs the binary. It looks for the Z3 library in `lib/watershed` beside `bin`, and never in this folder.
INSTALL_ROOT = $${CARGO_INSTALL_ROOT:-$${CARGO_HOME:-$$HOME/.cargo}}
install:
	@.ci/setup
	WATERSHED_DIST=1 $(CARGO) install $(OPTIONS) --path . --root "$(INSTALL_ROOT)"
	@root="$(INSTALL_ROOT)"; mkdir -p "$$root/lib/watershed" && cp tools/packaging/report.py "$$root/bin/watershed-test-sarif" \
		&& { [ "$(Z3)" = no ] || cp -P "$${Z3_LIBRARY_PATH_OVERRIDE:-.z3}"/libz3.* "$$root/lib/watershed/"; } && "$$root/bin/watershed" --version

# The packages always contain Z3, which pip fetches when it builds the source distribution.
dist:
	@Z3=no .ci/setup
	python3 -m venv target/packaging
	target/packaging/bin/pip install --quiet --disable-pip-version-check --requirement tools/packaging/requirements.txt
	PATH="$(CURDIR)/target/packaging/bin:$$PATH" python3 tools/packaging/dist.py

lint:
	@.ci/setup --linters
	.venv/bin/ruff check $(PYTHON_FILES)
	.venv/bin/ruff format --check $(PYTHON_FILES)
	.venv/bin/mypy $(filter-out tests/%,$(PYTHON_FILES))
	$(CARGO) fmt --check
	$(CARGO) clippy $(OPTIONS) --features criterion --workspace --all-targets -- -D warnings
	$(CARGO) check --locked --quiet --package watershed
	RUSTDOCFLAGS="-D warnings" $(CARGO) doc $(OPTIONS) --workspace --no-deps --quiet
	@$(CARGO) metadata --locked --format-version 1 --manifest-path benchmarks/peers/Cargo.toml > /dev/null

test:
	@.ci/setup
	$(CARGO) test $(OPTIONS) --workspace --no-fail-fast

quick:
	@.ci/setup
	$(CARGO) test $(OPTIONS) --workspace --lib --test integration
	$(CARGO) test $(OPTIONS) --workspace --test differential -- evaluators:: corpus::

survey: build
	$(SURVEY) target/release/watershed '$(ROWS)' --recheck $(FLAGS)

survey-needs: build
	$(SURVEY) target/release/watershed '$(ROWS)' --needs

survey-quick:
	@.ci/setup
	$(CARGO) build $(DEBUG_COMMAND)
	$(SURVEY) target/debug/watershed --quick --recheck

slow:
	@.ci/setup
	$(CARGO) test $(OPTIONS) --workspace --no-fail-fast --test golden --test system --test differential -- --ignored
	$(CARGO) test $(OPTIONS) --workspace --lib
	WATERSHED_SEED=1000 $(CARGO) test $(OPTIONS) --workspace --test differential -- $(CAMPAIGNS)

browser:
	@.ci/setup --browser
	WATERSHED_FULL=1 WATERSHED_REQUIRE_BROWSER=1 $(CARGO) test $(OPTIONS) --test system -- browser:: --nocapture

book:
	@.ci/setup --book
	PATH="$(CURDIR)/target/mdbook/bin:$$PATH" mdbook build tools/book
	python3 tools/book/links.py target/book

fuzz:
	@.ci/setup
	$(FUZZ) classify --inputs 10000
	$(FUZZ) check --inputs 3000
	$(FUZZ) replay --inputs 5000

examples:
	@.ci/setup
	$(CARGO) build $(DEBUG_COMMAND)
	for example in examples/drive/*/run; do \
		PATH="$(CURDIR)/target/debug:$$PATH" $$example || exit; \
	done

test-all: lint
	@.ci/setup --answer-sets --browser --editors --readers
	@echo "seed: $(SEED)"
	$(RANDOMIZED) $(CARGO) test $(OPTIONS) --workspace --no-fail-fast -- --include-ignored
	$(CARGO) test $(OPTIONS) --workspace --lib
	$(FUZZ) classify --inputs $$(($(RANDOM_PROGRAMS) * 5)) --seed $(SEED)
	$(FUZZ) check --inputs $$(($(RANDOM_PROGRAMS) / 2)) --seed $(SEED)
	$(FUZZ) replay --inputs $$(($(RANDOM_PROGRAMS) / 2)) --seed $(SEED)

bench: build
	$(CARGO) build --locked --release --manifest-path benchmarks/peers/Cargo.toml
	python3 benchmarks/peers/bench.py $(TABLES)
