      # Build or install your program here.
      - name: Drills
        run: firedrill run first-drill.toml --format github
      - name: Random drills, with new seeds for every commit
        run: firedrill fuzz first-drill.toml --budget 5min --seed-from-commit --format github
