"""The parts of mysql_test.py."""
