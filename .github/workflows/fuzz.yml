# A campaign of every profile each night, and by hand: a shard a machine, merged at the end. docs/guides/fuzzing.md explains it.
name: fuzz

on:
  schedule:
    - cron: "17 2 * * *"
  workflow_dispatch:
    inputs:
      profile:
        description: Which drills are drawn
        type: choice
        options: [all of them, gossip, issuance, fencing, netting, all, takeover, promises]
        default: all of them
      seeds:
        description: Seeds to play, such as 0..100000; empty to derive them from the commit
        type: string
        default: ""
      minutes:
        description: How many minutes each shard may play; turmoil gets a quarter
        type: number
        default: 20
      shards:
        description: Into how many shards
        type: choice
        options: ["1", "2", "4", "8", "16"]
        default: "8"

permissions:
  contents: read

concurrency:
  group: fuzz-${{ github.ref }}
  cancel-in-progress: false

jobs:
  build:
    runs-on: ubuntu-24.04
    timeout-minutes: 45
    outputs:
      shards: ${{ steps.plan.outputs.shards }}
      list: ${{ steps.plan.outputs.list }}
      profiles: ${{ steps.plan.outputs.profiles }}
    steps:
      - name: Plan
        id: plan
        env:
          SHARDS: ${{ inputs.shards || '8' }}
          PROFILE: ${{ inputs.profile || 'all of them' }}
        run: |
          case "$PROFILE" in
            "all of them") profiles='["gossip", "issuance", "fencing", "netting", "all", "takeover", "promises"]' ;;
            *) profiles="[\"$PROFILE\"]" ;;
          esac
          {
            echo "profiles=$profiles"
            echo "shards=$SHARDS"
            echo "list=$(seq 1 "$SHARDS" | jq --compact-output --slurp .)"
          } >> "$GITHUB_OUTPUT"
      - uses: actions/checkout@v7
        with:
          persist-credentials: false
      - name: Rust
        run: |
          rustup toolchain install stable --profile minimal
          rustup default stable
      - uses: actions/cache@v5
        with:
          path: |
            ~/.cargo/registry/index
            ~/.cargo/registry/cache
            target
          key: fuzz-${{ runner.os }}-${{ hashFiles('Cargo.lock') }}
          restore-keys: fuzz-${{ runner.os }}-
      - run: cargo build --profile dist --locked
        env:
          # An overflow is a finding, and a published binary would let it wrap around.
          CARGO_PROFILE_DIST_OVERFLOW_CHECKS: "true"
      - uses: actions/upload-artifact@v7
        with:
          name: firedrill
          path: target/dist/firedrill
          retention-days: 7

  shard:
    needs: build
    runs-on: ubuntu-24.04
    timeout-minutes: 120
    strategy:
      fail-fast: false
      matrix:
        profile: ${{ fromJSON(needs.build.outputs.profiles) }}
        engine: [mix, turmoil]
        shard: ${{ fromJSON(needs.build.outputs.list) }}
    steps:
      # The commit decides the seeds where none are given.
      - uses: actions/checkout@v7
        with:
          persist-credentials: false
      - uses: actions/download-artifact@v8
        with:
          name: firedrill
          path: bin
      - name: Install
        run: |
          chmod +x bin/firedrill
          echo "$PWD/bin" >> "$GITHUB_PATH"
      # A cache never changes, so each night saves a new one and begins with the latest.
      - uses: actions/cache@v5
        with:
          path: corpus
          key: corpus-${{ matrix.profile }}-${{ matrix.engine }}-${{ matrix.shard }}-${{ github.run_id }}
          restore-keys: corpus-${{ matrix.profile }}-${{ matrix.engine }}-${{ matrix.shard }}-
      - name: Play
        env:
          PROFILE: ${{ matrix.profile }}
          SEEDS: ${{ inputs.seeds }}
          SHARD: ${{ matrix.shard }}/${{ needs.build.outputs.shards }}
          ENGINE: ${{ matrix.engine }}
          MINUTES: ${{ inputs.minutes || 20 }}
        run: |
          if [ "$ENGINE" = turmoil ]; then BUDGET="$((MINUTES * 15))s"; else BUDGET="$((MINUTES * 45))s"; fi
          if [ -n "$SEEDS" ]; then
            firedrill fuzz --profile "$PROFILE" --engine "$ENGINE" --seeds "$SEEDS" --shard "$SHARD" --budget "$BUDGET" --keep found --format json > report.json
          else
            # Other seeds every night, also without a new commit.
            first=$((GITHUB_RUN_NUMBER << 32))
            SEEDS="$first..$((first + (1 << 48)))"
            firedrill fuzz --profile "$PROFILE" --engine "$ENGINE" --seeds "$SEEDS" --seed-from-commit --corpus corpus --until-quiet=50000 --shard "$SHARD" --budget "$BUDGET" --keep found --format json > report.json
          fi
      - uses: actions/upload-artifact@v7
        if: ${{ !cancelled() }}
        with:
          name: report-${{ matrix.profile }}-${{ matrix.engine }}-${{ matrix.shard }}
          path: report.json
          if-no-files-found: warn
      - uses: actions/upload-artifact@v7
        if: ${{ failure() }}
        with:
          name: found-${{ matrix.profile }}-${{ matrix.engine }}-${{ matrix.shard }}
          path: found
          if-no-files-found: ignore

  long:
    needs: build
    runs-on: ubuntu-24.04
    timeout-minutes: 60
    steps:
      - uses: actions/checkout@v7
        with:
          persist-credentials: false
      - uses: actions/download-artifact@v8
        with:
          name: firedrill
          path: bin
      - name: Play the drills that take minutes
        run: |
          chmod +x bin/firedrill
          bin/firedrill run scenarios/long

  merge:
    needs: [build, shard]
    if: ${{ !cancelled() && needs.build.result == 'success' }}
    runs-on: ubuntu-24.04
    timeout-minutes: 15
    strategy:
      fail-fast: false
      matrix:
        profile: ${{ fromJSON(needs.build.outputs.profiles) }}
        engine: [mix, turmoil]
    permissions:
      contents: read
      security-events: write
    steps:
      # Code scanning shows findings beside the files of the commit.
      - uses: actions/checkout@v7
        with:
          persist-credentials: false
      - uses: actions/download-artifact@v8
        with:
          name: firedrill
          path: bin
      - name: Install
        run: |
          chmod +x bin/firedrill
          echo "$PWD/bin" >> "$GITHUB_PATH"
      - uses: actions/download-artifact@v8
        with:
          pattern: report-${{ matrix.profile }}-${{ matrix.engine }}-*
          path: reports
      - name: Convert
        # Only the last step judges, and only it writes the summary.
        run: |
          unset GITHUB_STEP_SUMMARY
          # If only one artifact matches, it is downloaded without a folder of its own.
          if [ -f reports/report.json ]; then
            mkdir reports/only
            mv reports/report.json reports/only
          fi
          # A shard that ended before it could write is missing, and told as such.
          find reports -name report.json -empty -delete
          firedrill merge reports/*/report.json --format json > campaign.json || [ -s campaign.json ]
          firedrill merge reports/*/report.json --format junit > campaign.xml || [ -s campaign.xml ]
          firedrill merge reports/*/report.json --format sarif > campaign.sarif || [ -s campaign.sarif ]
      - uses: actions/upload-artifact@v7
        if: ${{ !cancelled() }}
        with:
          name: campaign-${{ matrix.profile }}-${{ matrix.engine }}
          path: campaign.*
      - uses: github/codeql-action/upload-sarif@v4
        if: ${{ !cancelled() }}
        # A repository without code scanning still has its campaign judged.
        continue-on-error: true
        with:
          sarif_file: campaign.sarif
          category: fuzz-${{ matrix.profile }}-${{ matrix.engine }}
      - name: Judge
        if: ${{ !cancelled() }}
        run: firedrill merge reports/*/report.json --format github
