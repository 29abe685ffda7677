"""Record logs and pages of a Sextant cluster.

    with sextant.RecordLogs(["10.0.0.1:7200", "10.0.0.2:7200"]) as logs:  # any of the volume's compute nodes
        with logs.open("orders") as writer:                               # fences earlier writers
            writer.append([b"one", b"two"])
        for record in logs.read("orders"):
            print(record.position, record.data)

docs/reference/client.md is the manual.
"""

from .errors import (Closed, Conflict, Diverged, Error, Fenced, FencedOutcomeUnknown, InvalidArgument, NotFound,
                     OutcomeUnknown, OutOfRange, PermissionDenied, ResourceExhausted, Unavailable)
from .logs import LogFacts, Record, RecordBatch, RecordLogs, Retention
from .volume import Page, PageEdit, Volume, VolumeFacts
from .writer import RecordWriter

__all__ = [
    "Closed", "Conflict", "Diverged", "Error", "Fenced", "FencedOutcomeUnknown", "InvalidArgument", "LogFacts",
    "NotFound", "OutOfRange", "OutcomeUnknown", "Page", "PageEdit", "PermissionDenied", "Record", "RecordBatch",
    "RecordLogs", "RecordWriter", "ResourceExhausted", "Retention", "Unavailable", "Volume", "VolumeFacts",
]
