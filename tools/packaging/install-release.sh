#!/usr/bin/env bash
# Downloads the release that has the version of this checkout, and unpacks it. The GitHub Action runs this script.
#
# Usage: install-release.sh REPOSITORY_URL FOLDER
set -euo pipefail

version=$(sed -n 's/^version = "\(.*\)"$/\1/p' "$(dirname "$0")/../../Cargo.toml")
url="$1/releases/download/v$version/watershed-$version-$(uname -s)-$(uname -m).tar.gz"
mkdir -p "$2"
if ! curl --fail --silent --show-error --location --retry 3 --output "$2/archive.tar.gz" "$url"; then
  echo "error: cannot download $url. Use the tag of a release, or install \`watershed\` in an earlier step" >&2
  exit 2
fi
expected=$(curl --fail --silent --show-error --location --retry 3 "${url%/*}/SHA256SUMS" | grep -F " ${url##*/}" | cut -d ' ' -f 1) || true
found=$(python3 -c 'import hashlib, sys; print(hashlib.sha256(sys.stdin.buffer.read()).hexdigest())' < "$2/archive.tar.gz")
if [ "$found" != "$expected" ]; then
  echo "error: $url does not have the checksum that the release lists in SHA256SUMS" >&2
  exit 2
fi
tar -xzf "$2/archive.tar.gz" --strip-components=1 -C "$2"
