      - name: Drills
        run: cargo drill run --format github
      - name: Random drills, with new seeds for every commit
        run: cargo drill fuzz --budget 5min --seed-from-commit --format github
