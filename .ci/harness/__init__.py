"""The parts of coverage.py and mutants.py, which measure how well drills test our cluster."""
