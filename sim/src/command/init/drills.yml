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
