# Everything that has to be green before a change is merged: what `.ci/run` does on any machine, done here.
name: ci

on:
  push:
    branches: [main]
  pull_request:
  # Advisories appear without a push.
  schedule:
    - cron: "41 5 * * *"

permissions:
  contents: read

concurrency:
  group: ci-${{ github.ref }}
  cancel-in-progress: ${{ github.event_name == 'pull_request' }}

jobs:
  check:
    if: github.event_name != 'schedule'
    runs-on: ubuntu-24.04
    timeout-minutes: 60
    steps:
      - uses: actions/checkout@v7
        with:
          persist-credentials: false
      - name: Rust
        run: |
          rustup toolchain install stable --profile minimal --component clippy,rustfmt
          rustup default stable
      # For eslint.
      - uses: actions/setup-node@v6
        with:
          node-version: 26
      - uses: actions/cache@v5
        with:
          path: |
            ~/.cargo/registry/index
            ~/.cargo/registry/cache
            target
          key: check-${{ runner.os }}-${{ hashFiles('Cargo.lock') }}
          restore-keys: check-${{ runner.os }}-
      # .ci/declared.py hides programs from tests in a namespace, which Ubuntu denies to ordinary users.
      - name: Allow user namespaces
        run: sudo sysctl kernel.apparmor_restrict_unprivileged_userns=0
      - name: Checks
        run: .ci/run
      - name: Drills at their lines
        if: ${{ failure() && hashFiles('target/debug/firedrill') != '' }}
        run: |
          export PATH="$PWD/target/debug:$PATH"
          firedrill run scenarios --format github

  # What takes longer than a change can wait: `.ci/nightly --list` names its parts.
  nightly:
    if: github.event_name == 'schedule'
    runs-on: ubuntu-24.04
    # Debian 12 with the current stable Rust. The drills need Debian's packages, some of them in just those versions.
    container:
      image: rust:1-bookworm
      # Orphaned processes have to be reaped, and PostgreSQL needs more shared memory than Docker's default.
      # The part `ext4` mounts a loop device, and `partition` and `readme` need namespaces.
      options: --init --shm-size 1g --privileged
    timeout-minutes: 300
    # One job would not finish all parts in time. The part `tests` takes longest, and has a job of its own.
    strategy:
      fail-fast: false
      matrix:
        shard: [tests, 1, 2, 3]
    steps:
      - uses: actions/checkout@v7
        with:
          persist-credentials: false
          # Releases are built from their commits.
          fetch-depth: 0
      - name: Prepare the container
        run: |
          # The checkout belongs to the runner's user, and the job runs as root.
          git config --global --add safe.directory '*'
          .ci/install python3 python3-pip
      # For the applications that are written in JavaScript.
      - uses: actions/setup-node@v6
        with:
          node-version: 26
      # For the servers that come from conda-forge.
      - uses: mamba-org/setup-micromamba@v3
      - name: Every third part
        shell: bash
        env:
          SHARD: ${{ matrix.shard }}
        run: |
          if [ "$SHARD" = tests ]; then
            NIGHTLY_DAYS=1 .ci/nightly tests
          else
            .ci/nightly --list | grep -vx tests | split --number="r/$SHARD/3" | xargs .ci/nightly
          fi
      - uses: actions/upload-artifact@v7
        if: ${{ failure() }}
        with:
          name: nightly-logs-${{ matrix.shard }}
          path: |
            target/nightly/logs
            target/nightly/upgrade-*
            target/nightly/beside-autumn

  # The version that Cargo.toml promises; a test holds the two together.
  oldest:
    if: github.event_name != 'schedule'
    runs-on: ubuntu-24.04
    timeout-minutes: 30
    steps:
      - uses: actions/checkout@v7
        with:
          persist-credentials: false
      - name: The oldest Rust that builds it
        run: |
          rustup toolchain install 1.100 --profile minimal
          cargo +1.100 check --workspace --locked

  # Drills of turmoil tests need no Linux and no x86.
  turmoil:
    if: github.event_name != 'schedule'
    strategy:
      matrix:
        runner: [macos-15, ubuntu-24.04-arm]
    runs-on: ${{ matrix.runner }}
    timeout-minutes: 30
    steps:
      - uses: actions/checkout@v7
        with:
          persist-credentials: false
      - name: Rust
        run: |
          rustup toolchain install stable --profile minimal
          rustup default stable
      - run: cargo test --locked --package firedrill-turmoil

  # Known vulnerabilities, licences and sources of everything that is built in: deny.toml.
  dependencies:
    runs-on: ubuntu-24.04
    timeout-minutes: 10
    steps:
      - uses: actions/checkout@v7
        with:
          persist-credentials: false
      - uses: EmbarkStudios/cargo-deny-action@v2
        with:
          # Without this only what the command `firedrill` is built from.
          arguments: --workspace
          command: check advisories licenses bans sources
