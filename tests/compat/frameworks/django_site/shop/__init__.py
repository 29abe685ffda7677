"""The application of the first hour."""
