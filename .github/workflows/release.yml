# Builds and publishes the binaries of a version when its tag is pushed: `git tag v0.1.0 && git push origin v0.1.0`.
# Started by hand it builds them and publishes nothing.
name: release

on:
  push:
    tags: ["v*"]
  workflow_dispatch:

permissions:
  contents: read

concurrency:
  group: release-${{ github.ref }}
  cancel-in-progress: false

jobs:
  build:
    strategy:
      matrix:
        include:
          # The oldest Ubuntu there is: binaries need at least the C library that they were built with.
          - { target: x86_64-unknown-linux-gnu, runner: ubuntu-22.04 }
          - { target: aarch64-unknown-linux-gnu, runner: ubuntu-22.04-arm }
          - { target: aarch64-apple-darwin, runner: macos-15 }
          - { target: x86_64-apple-darwin, runner: macos-15-intel }
    runs-on: ${{ matrix.runner }}
    timeout-minutes: 90
    steps:
      - uses: actions/checkout@v4
        with:
          persist-credentials: false
      - name: Rust
        run: |
          rustup toolchain install stable --profile minimal --component llvm-tools
          rustup default stable
      - name: The tag is the version
        if: github.ref_type == 'tag'
        run: test "$GITHUB_REF_NAME" = "v$(cargo pkgid --package firedrill-cli | sed 's/.*[#@]//')"
      - run: cargo build --profile dist --locked --package firedrill-daemon
      - run: .ci/pgo
        env:
          # The workflows that `firedrill init` writes install from there.
          FIREDRILL_SOURCE: "${{ github.server_url }}/${{ github.repository }}#${{ github.sha }}"
      - name: Pack
        env:
          TARGET: ${{ matrix.target }}
        run: |
          .ci/package target/pgo/dist/firedrill out "$TARGET"
          .ci/package target/dist/firedrilld out "$TARGET"
      - uses: actions/upload-artifact@v4
        with:
          name: ${{ matrix.target }}
          path: out

  publish:
    if: github.ref_type == 'tag'
    needs: build
    runs-on: ubuntu-24.04
    timeout-minutes: 10
    permissions:
      contents: write
    steps:
      - uses: actions/download-artifact@v4
        with:
          path: out
          merge-multiple: true
      - name: Publish
        env:
          GH_TOKEN: ${{ github.token }}
        run: gh release create "$GITHUB_REF_NAME" out/* --repo "$GITHUB_REPOSITORY" --verify-tag --generate-notes
