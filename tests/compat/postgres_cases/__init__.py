"""The parts of postgres_test.py. It joins their classes, so that all cases share one cluster."""
