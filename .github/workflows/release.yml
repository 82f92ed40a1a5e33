# A version tag creates a draft release with archives, wheels and a source distribution. A manual run on a branch only builds and tests them.
name: Release

on:
  push:
    tags: ["v[0-9]*"]
  workflow_dispatch:

permissions:
  contents: read

jobs:
  ci:
    uses: ./.github/workflows/ci.yml

  dist:
    strategy:
      fail-fast: false
      matrix:
        include:
          # A binary from Ubuntu 24.04 may need a newer glibc than Debian 12 has.
          - runner: ubuntu-24.04
            container: rust:1-bookworm
          # On ARM, the Z3 library itself needs glibc 2.38.
          - runner: ubuntu-24.04-arm
          - runner: macos-15
          - runner: macos-15-intel
    runs-on: ${{ matrix.runner }}
    container: ${{ matrix.container }}
    timeout-minutes: 60
    steps:
      - uses: actions/checkout@v6
        with:
          persist-credentials: false
      - if: matrix.container
        run: apt-get update && apt-get install --yes python3-pip python3-venv
      - run: make dist
      - uses: actions/upload-artifact@v6
        with:
          name: ${{ matrix.runner }}
          path: dist
          if-no-files-found: error

  draft:
    if: github.ref_type == 'tag'
    needs: [ci, dist]
    runs-on: ubuntu-24.04
    timeout-minutes: 10
    permissions:
      contents: write
    steps:
      - uses: actions/checkout@v6
        with:
          persist-credentials: false
      - run: tools/packaging/release-notes.sh "$GITHUB_REF_NAME" > notes.md
      - uses: actions/download-artifact@v7
        with:
          path: dist
          merge-multiple: true
      - run: sha256sum watershed* > SHA256SUMS
        working-directory: dist
      - run: gh release create "$GITHUB_REF_NAME" --draft --verify-tag --notes-file notes.md dist/*
        env:
          GH_TOKEN: ${{ github.token }}
