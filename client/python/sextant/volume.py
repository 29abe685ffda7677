"""The pages of a volume."""

import time
from collections.abc import Generator, Iterable, Sequence
from dataclasses import dataclass
from typing import Any, NamedTuple

from sextant.v1 import volume_pb2

from .client import Client
from .errors import InvalidArgument

MAX_MTR_BYTES = 15 << 20
# After so long without an append, the connection may have closed unnoticed.
QUIET_SECONDS = 0.1


class VolumeFacts(NamedTuple):
    volume: int  # its id
    page_bytes: int
    page_count: int  # grows when pages beyond it are written
    epoch: int
    vdl: int  # the newest read point
    is_raw: bool


class Page(NamedTuple):
    number: int
    data: bytes  # zeros if it was never written
    lsn: int  # of its last change: the base_lsn of an edit that is based on it
    read_point: int


@dataclass(frozen=True)
class PageEdit:
    """One page's part of a mini-transaction. It has an image or ranges."""

    page: int
    image: bytes | None = None  # the whole page; empty frees it
    ranges: Sequence[tuple[int, bytes]] = ()  # offsets and bytes, ascending and disjoint
    base_lsn: int | None = None  # Conflict, unless the page still has this LSN


def add_edits(request: Any, edits: Iterable[PageEdit], timeout: float) -> None:
    """Completes an AppendMtrRequest."""
    request.timeout_ms = max(1, round(1000 * timeout))
    for edit in edits:
        if edit.image is None:
            ranges = [volume_pb2.PageRange(offset=offset, bytes=data) for offset, data in edit.ranges]
            request.edits.add(page=edit.page, base_lsn=edit.base_lsn, ranges=volume_pb2.PageRanges(ranges=ranges))
        elif edit.ranges:
            raise InvalidArgument(f"the edit of page {edit.page} has an image and ranges: give one of them")
        else:
            request.edits.add(page=edit.page, base_lsn=edit.base_lsn, image=edit.image)
    if request.ByteSize() > MAX_MTR_BYTES:
        raise InvalidArgument(f"the mini-transaction has {request.ByteSize()} bytes, and the limit is {MAX_MTR_BYTES}")


class Volume(Client):
    """Reads and changes pages. Client describes the arguments."""

    _appended_at = float("-inf")

    def facts(self) -> VolumeFacts:
        facts = self._calls.read("VolumeService/GetVolume", volume_pb2.GetVolumeRequest(),
                                 volume_pb2.GetVolumeResponse)
        return VolumeFacts(facts.volume, facts.page_bytes, facts.page_count, facts.epoch, facts.vdl, facts.is_raw)

    def append(self, edits: Iterable[PageEdit]) -> int:
        """Commits all edits or none. Returns the commit's LSN, which is a read point, once it is durable."""
        request = volume_pb2.AppendMtrRequest()
        add_edits(request, edits, self._calls.append_timeout)
        if time.monotonic() - self._appended_at > QUIET_SECONDS:
            self.facts()  # an append on a closed connection would have an unknown outcome
        answer = self._calls.change("VolumeService/Append", request, volume_pb2.AppendMtrResponse, is_repeatable=False)
        self._appended_at = time.monotonic()
        return int(answer.commit_lsn)

    def read_page(self, page: int, read_point: int | None = None) -> Page:
        """The newest version, or that of a read point that is still kept."""
        request = volume_pb2.ReadPageRequest(page=page, read_point=read_point)
        answer = self._calls.read("VolumeService/ReadPage", request, volume_pb2.ReadPageResponse)
        return Page(page, answer.image, answer.page_lsn, answer.read_point)

    def scan(self, first: int = 0, read_point: int | None = None) -> Generator[Page, None, None]:
        """The pages from `first` on that do not contain only zeros, in order, all as of one read point."""
        request = volume_pb2.ScanWrittenRequest(first_page=first, only_used=True,
                                                read_point=self.facts().vdl if read_point is None else read_point)
        for answer in self._calls.stream("VolumeService/ScanWritten", request, volume_pb2.ScanWrittenResponse):
            for page in answer.pages:
                request.first_page = page.page + 1
                yield Page(page.page, page.image, page.page_lsn, request.read_point)
