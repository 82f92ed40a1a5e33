#!/usr/bin/env bash
# Prints the section of CHANGELOG.md for a release. Fails if the tag does not match the version in Cargo.toml.
#
# Usage: release-notes.sh TAG
set -euo pipefail
cd "$(dirname "$0")/../.."

version=$(sed -n 's/^version = "\(.*\)"$/\1/p' Cargo.toml)
if [ "$1" != "v$version" ]; then
  echo "error: the tag is $1, but Cargo.toml has version $version. Use the tag v$version" >&2
  exit 1
fi
notes=$(awk -v version="$version" '/^## / { inside = ($2 == version); next } inside' docs/CHANGELOG.md)
if [ -z "$notes" ]; then
  echo "error: CHANGELOG.md has no notes for this version. Add the section \`## $version (DATE)\`" >&2
  exit 1
fi
printf '%s\n' "$notes"
