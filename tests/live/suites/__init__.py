"""The live tests that pass or fail. Each is one script, or a folder with a `run.py`."""
