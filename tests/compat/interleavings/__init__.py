"""The parts of interleavings_test.py: seeded scripts, the servers that run them, and a model of transactions."""
