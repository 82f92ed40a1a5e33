#!/usr/bin/env bash
# Updates the output that README.md and the book show, by running their tests with WATERSHED_BLESS=1.
set -euo pipefail
cd "$(dirname "$0")/.."
WATERSHED_BLESS=1 cargo test --locked --features z3 --test system -- --include-ignored readme:: book::
git --no-pager diff --stat README.md docs
