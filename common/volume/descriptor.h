// What a volume is: its identity and geometry, and what its recoveries annulled. Core.
//
// There is no metadata server: every segment stores the descriptor of its volume and of its own
// protection group, and a recovering writer reads it back from a read quorum (S18, section 2.4;
// decision 9 of the protocol).
#pragma once

#include <tuple>

#include "common/base/ids.h"
#include "common/log/lsn.h"
#include "common/volume/geometry.h"
#include "common/volume/membership.h"

namespace sextant::volume {

struct Descriptor {
  VolumeId volume;
  Geometry geometry;
  // Every group but the first has, on a write quorum, a membership that this writer or a later one
  // made. Segments with older ones alone may be those of a growth that was not finished. 0: not
  // known, or there is one group.
  VolumeEpoch confirmed_by{0};

  // As the segments of a group are told it: only group 0 keeps the confirmation.
  Descriptor For(PgId pg) const { return pg == PgId(0) ? *this : Descriptor{volume, geometry}; }
  bool operator==(const Descriptor&) const = default;
};

// A descriptor beside a membership, as a claim brings them and a segment keeps them. The later
// writer's descriptor counts even if it is smaller: that writer has seen every group that was used.
struct ToldDescriptor {
  ToldDescriptor(const Descriptor& told, const Membership& beside)
      : descriptor(told), writer(MakerOf(beside.epoch)), term(TermOf(beside.epoch)) {}

  bool Overrules(const ToldDescriptor& other) const {
    return std::tie(writer, term, descriptor.geometry.epoch, descriptor.confirmed_by) >
           std::tie(other.writer, other.term, other.descriptor.geometry.epoch,
                    other.descriptor.confirmed_by);
  }

  Descriptor descriptor;
  VolumeEpoch writer;
  MirrorTerm term;  // a mirror of a later term is a later writer
};

// Records in (vdl, upper] that were written in an epoch below `epoch` are annulled for ever, also
// those that arrive late (SIGMOD'17, section 4.3).
struct Truncation {
  VolumeEpoch epoch;
  Lsn vdl;    // exclusive: the last durable point kept
  Lsn upper;  // inclusive: LSNs of `epoch` lie above it

  bool Annuls(Lsn lsn, VolumeEpoch record_epoch) const {
    return lsn > vdl && lsn <= upper && record_epoch < epoch;
  }
  bool operator==(const Truncation&) const = default;
};

}  // namespace sextant::volume
