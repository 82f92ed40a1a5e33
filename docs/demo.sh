#!/usr/bin/env bash
# The story of the README: a race, the proof of its repair, published results, faults and real code.
# `make demo` builds the binary first.
set -euo pipefail
cd "$(dirname "$0")/.."

binary=${WATERSHED:-${CARGO_TARGET_DIR:-target}/debug/watershed}
directory=$(mktemp -d)
trap 'rm -rf "$directory"' EXIT
program=examples/cart.ded

plain() { printf '\n%s\n' "$*"; }
if [ -t 1 ]; then
  say() { printf '\n\033[1m%s\033[0m\n' "$*"; }
else
  say() { plain "$@"; }
fi

# Runs watershed as a newcomer would type it. $1 is its exit code.
answers() {
  local expected=$1 code=0
  shift
  local words=()
  for word in "$@"; do
    case $word in *[\ \;\#\{]*) words+=("'$word'") ;; *) words+=("$word") ;; esac
  done
  say "\$ watershed ${words[*]}"
  "$binary" "$@" || code=$?
  echo "(exit code $code)"
  if [ "$code" != "$expected" ]; then
    echo "demo: exit code $code where $expected was expected" >&2
    exit 1
  fi
}

plain "A shopping cart ($program). It states no property, only that 'ordered' is its result."
echo
sed -n '/^nodes/,$p' "$program"

plain "If the server does not wait for all updates, two runs end differently:"
answers 1 check "$program" --const bug=no_wait

if [ "${Z3:-yes}" = no ]; then
  plain "With the wait, they do not. A proof for any cart needs Z3, which this build lacks."
  answers 0 check "$program" --quiet
else
  plain "With the wait, they never do, for any clicks before the checkout:"
  answers 0 prove "$program" --quiet

  plain "The question comes from a paper, whose results we compare with ours:"
  answers 0 reproduce confluence-2012 --quiet
fi

plain "So far, the network was reliable. Which faults does the cart survive?"
answers 1 faults "$program" --quiet

plain "What does a stream job need from its network?"
answers 0 coordinate examples/windows.ded --network any --quiet -o "$directory/ordered.ded"

plain "And a counterexample runs on real code, here a replicated store in Python:"
answers 1 check examples/intro.ded --witness "$directory/bug.json" --quiet
answers 1 drive examples/intro.ded --schedule "$directory/bug.json" --quiet -- python3 examples/intro.py

plain "Next: 'make install', the tutorial in docs/tutorial.md, and the models in examples/."
