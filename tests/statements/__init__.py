"""Compares ordinary statements with an earlier release. It is a package because other folders have a compare.py too."""
