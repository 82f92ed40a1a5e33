#!/usr/bin/env bash
# The README's store, from its bug to a proof of the fix, and a program whose outcome depends on timing.
# `make demo` builds the binary first.
set -euo pipefail
cd "$(dirname "$0")/.."

binary=${WATERSHED:-${CARGO_TARGET_DIR:-target}/demo/watershed}
directory=$(mktemp -d)
trap 'rm -rf "$directory"' EXIT
program=examples/intro.ded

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

plain "A replicated store in which the last writer wins ($program). Do its replicas converge?"
echo
cat "$program"
answers 1 check "$program" --witness "$directory/bug.json"

plain "Two writes got the same timestamp. The saved run can be replayed without any search:"
answers 0 replay "$program" --schedule "$directory/bug.json" --quiet

plain "The fix breaks ties by value, with (T, V) > (U, W) instead of T > U."
sed 's/_), T > U/W), (T, V) > (U, W)/' "$program" > "$directory/fixed.ded"
answers 0 check "$directory/fixed.ded" --quiet

if [ -s .z3/options ]; then
  plain "A proof for any number of replicas needs Z3, which this build lacks. 'make setup' says why."
else
  plain "That search covered two replicas and two writes, whereas a proof covers any number of them:"
  answers 0 prove "$directory/fixed.ded" --quiet
fi

ceremony=paper-artifacts/confluence-2012/programs/marriage.ded
plain "Can timing change the outcome? In the marriage ceremony of Marczak et al., the classifier cannot rule that out:"
answers 0 classify "$ceremony"

plain "And indeed, two runs end differently, because a vow that is late looks like one that is missing:"
answers 1 check "$ceremony"

plain "Next: 'make install', the tutorial in docs/tutorial.md, and the models in examples/."
