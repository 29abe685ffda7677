"""The data with which repairs are measured: half of each row is random, and the rest compresses."""

PAGES_PER_MIB = 256


def fill_statement(mebibytes: int) -> str:
    """Adds so many MiB of pages to the table `bulk`."""
    return ("CREATE TABLE IF NOT EXISTS bulk(noise BLOB, padding TEXT); WITH RECURSIVE n(i) AS (SELECT 1 UNION ALL "
            f"SELECT i + 1 FROM n WHERE i < {mebibytes * PAGES_PER_MIB * 4}) "
            "INSERT INTO bulk SELECT randomblob(480), printf('%.*c', 520, 'x') FROM n")
