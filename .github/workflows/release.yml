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
          # Binaries need at least the glibc that they were built with. The container keeps that at 2.35 on any runner.
          - { target: x86_64-unknown-linux-gnu, runner: ubuntu-24.04, image: "ubuntu:22.04" }
          - { target: aarch64-unknown-linux-gnu, runner: ubuntu-24.04-arm, image: "ubuntu:22.04" }
          - { target: aarch64-apple-darwin, runner: macos-15 }
          - { target: x86_64-apple-darwin, runner: macos-15-intel }
    runs-on: ${{ matrix.runner }}
    container:
      # Without an image, as on macOS, the job runs on the runner itself.
      image: ${{ matrix.image || '' }}
      # The binary is tried on a drill of a program, so it gets the privileges of the nightly drills in ci.yml.
      options: --init --privileged
    timeout-minutes: 90
    defaults:
      run:
        shell: bash
    steps:
      - name: Prepare the container
        if: runner.os == 'Linux'
        env:
          DEBIAN_FRONTEND: noninteractive
        run: |
          apt-get update
          # perl has shasum.
          apt-get install -y --no-install-recommends build-essential ca-certificates curl git jq perl
          # The checkout belongs to the runner's user, and the job runs as root.
          git config --global --add safe.directory "$GITHUB_WORKSPACE"
          curl --proto '=https' --tlsv1.2 -fsS https://sh.rustup.rs | sh -s -- -y --default-toolchain none
          echo "$HOME/.cargo/bin" >> "$GITHUB_PATH"
      - uses: actions/checkout@v7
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
      - uses: actions/upload-artifact@v7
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
      - uses: actions/download-artifact@v8
        with:
          path: out
          merge-multiple: true
      - name: Publish
        env:
          GH_TOKEN: ${{ github.token }}
        run: gh release create "$GITHUB_REF_NAME" out/* --repo "$GITHUB_REPOSITORY" --verify-tag --generate-notes
