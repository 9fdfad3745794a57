# firedrill is built once, and then taken from the cache. Change the key to build it again.
- uses: actions/cache/restore@v5
  id: cache
  with:
    path: ~/.cargo/bin/firedrill
    key: firedrill-${{ runner.os }}-@KEY@
- name: Install firedrill
  if: ${{ steps.cache.outputs.cache-hit != 'true' }}
  env:
    FIREDRILL_GIT: @URL@
  run: |
    : "${FIREDRILL_GIT:?set this repository variable to the git URL of firedrill}"
    rustup toolchain install stable --profile minimal
    cargo +stable install --locked --git "$FIREDRILL_GIT"@REV@ firedrill-cli
# Saved at once, so that a job with a finding fills the cache too.
- uses: actions/cache/save@v5
  if: ${{ steps.cache.outputs.cache-hit != 'true' }}
  with:
    path: ~/.cargo/bin/firedrill
    key: ${{ steps.cache.outputs.cache-primary-key }}
