      - name: Are the scenarios valid?
        run: firedrill validate scenarios
      - name: Drills
        run: firedrill run scenarios --format github
