// Fills in the pages that a branch has not written, from its parent.
//
// The copy of the parent ends with a write of one page, the mark. At a read point at which the mark
// is written, an unwritten page is zeros, as in any volume. Nodes therefore keep no state about the
// copy, and a read in the past gets the same answer as it did then.
#pragma once

#include <functional>
#include <vector>

#include "absl/status/statusor.h"
#include "common/recovery/written_pages.h"
#include "compute-node/pages/parent_volume.h"
#include "compute-node/pages/volume_reads.h"

namespace sextant::compute {

// The mark is the page of the archive's setting. No engine uses it, and it is never inherited.
PageNo CopyMarkPage(const volume::Geometry& geometry);

// `reply` is what a segment has answered for `pages` under `grant`. `done` gets it with the
// inherited bytes, on any thread.
using InheritDone = std::function<void(absl::StatusOr<protocol::ReadPagesReply>)>;
void InheritPages(VolumeReads* reads, const ReadGrant& grant, const std::vector<PageNo>& pages,
                  protocol::ReadPagesReply reply, Instant deadline, InheritDone done);

// `own` lists the written pages from `from` on. Adds the inherited ones, and may end earlier.
// Blocks.
absl::StatusOr<WrittenPages> AddInheritedPages(VolumeReads* reads, const ReadGrant& grant,
                                               PageNo from, WrittenPages own);

// ParentVolume::Read, blocking, with the time limit of background work.
absl::StatusOr<ParentPages> ReadParent(ParentVolume* parent, ParentRead read);

}  // namespace sextant::compute
