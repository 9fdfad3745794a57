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
          cargo +stable install --locked --git REPOSITORY firedrill-cli
