"""The library of the live tests. It imports no suite and no recorder."""
