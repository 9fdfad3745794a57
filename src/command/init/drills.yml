# Every drill on every push and pull request. Failures are shown at the lines of their scenarios, and the log ends
# with the command that repeats them on your machine. GitHub reads this file only from the root of a repository.
name: drills

on:
  push:
  pull_request:

permissions:
  contents: read

jobs:
  drills:
    runs-on: ubuntu-24.04
    timeout-minutes: 30
    steps:
      - uses: actions/checkout@v4
        with:
          persist-credentials: false
      # Built once, then kept. Change the key to build the newest version.
      - uses: actions/cache@v4
        id: kept
        with:
          path: ~/.cargo/bin/firedrill
          key: firedrill-${{ runner.os }}-1
      - name: Install firedrill
        if: ${{ steps.kept.outputs.cache-hit != 'true' }}
        run: |
          rustup toolchain install stable --profile minimal
          cargo +stable install --locked --git https://github.com/firedrill/firedrill firedrill-cli
      - name: Are the scenarios valid?
        run: firedrill validate scenarios
      - name: Drills
        run: firedrill run scenarios --format github
