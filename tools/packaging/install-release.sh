#!/usr/bin/env bash
# Downloads the release that has the version of this checkout, and unpacks it. If there is none, builds this checkout with
# pip, which needs Rust. Either way, FOLDER/bin then has the command. The GitHub Action runs this script.
#
# Usage: install-release.sh REPOSITORY_URL FOLDER
set -euo pipefail

checkout=$(cd "$(dirname "$0")/../.." && pwd)
version=$(sed -n 's/^version = "\(.*\)"$/\1/p' "$checkout/Cargo.toml")
url="$1/releases/download/v$version/watershed-$version-$(uname -s)-$(uname -m).tar.gz"
mkdir -p "$2"
if ! curl --fail --silent --show-error --location --retry 3 --output "$2/archive.tar.gz" "$url"; then
  echo "cannot download $url, so Watershed is built from its source" >&2
  python3 -m venv "$2/environment"
  "$2/environment/bin/pip" install --quiet --disable-pip-version-check "$checkout"
  # The environment's own `bin` would also put its Python on the PATH of later steps.
  mkdir -p "$2/bin"
  ln -sf "$(cd "$2" && pwd)/environment/bin/watershed" "$2/bin/watershed"
  exit
fi
expected=$(curl --fail --silent --show-error --location --retry 3 "${url%/*}/SHA256SUMS" | grep -F " ${url##*/}" | cut -d ' ' -f 1) || true
found=$(python3 -c 'import hashlib, sys; print(hashlib.sha256(sys.stdin.buffer.read()).hexdigest())' < "$2/archive.tar.gz")
if [ "$found" != "$expected" ]; then
  echo "error: $url does not have the checksum that the release lists in SHA256SUMS" >&2
  exit 2
fi
tar -xzf "$2/archive.tar.gz" --strip-components=1 -C "$2"
