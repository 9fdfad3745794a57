# Plays your drills and the findings that you kept, then looks for new failures: briefly on every push, and longer every night.
# A failed run has an artifact `findings`, with a scenario file and a page for each. GitHub reads this file only from the root
# of a repository.
name: drills

on:
  push:
  pull_request:
  schedule:
    - cron: "17 3 * * *"

permissions:
  contents: read

env:
  # How long each campaign looks for failures, and for how much longer it shrinks those that it has found.
  BUDGET: @BUDGET@
  SHRINK_FOR: @SHRINK_FOR@
  NIGHTLY_BUDGET: @NIGHTLY_BUDGET@
  NIGHTLY_SHRINK_FOR: @NIGHTLY_SHRINK_FOR@

jobs:
  drills:
    runs-on: ubuntu-24.04
    timeout-minutes: 180
    defaults:
      run:
        shell: bash
    steps:
      - uses: actions/checkout@v7
        with:
          persist-credentials: false
      @INSTALL@
      - name: Play the drills and the kept findings
        id: play
        run: |
          @PLAY@
      - name: Fuzz
        # A known failure must not stop the search for others.
        if: ${{ !cancelled() && steps.play.outcome != 'skipped' }}
        run: |
          options=(--budget "$BUDGET" --shrink-for "$SHRINK_FOR" --seed-from-commit)
          if [ "$GITHUB_EVENT_NAME" = schedule ]; then
            # Every night has new seeds, even without a new commit.
            seeds=${GITHUB_RUN_NUMBER}000000000..${GITHUB_RUN_NUMBER}999999999
            options=(--budget "$NIGHTLY_BUDGET" --shrink-for "$NIGHTLY_SHRINK_FOR" --seeds "$seeds")
          fi
          @FUZZ@
      - name: Write a page for each finding
        if: ${{ failure() }}
        run: |
          # `report` exits like the drill that it draws, so only a missing page is an error.
          shopt -s nullglob
          @PAGES@
      - name: Upload findings and pages
        if: ${{ always() }}
        uses: actions/upload-artifact@v7
        with:
          name: findings
          path: findings
          if-no-files-found: ignore
