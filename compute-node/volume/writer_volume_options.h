// The options of a WriterVolume and of its parts.
#pragma once

#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "absl/time/time.h"
#include "common/protocol/redo_messages.h"
#include "common/recovery/opening.h"
#include "compute-node/pages/cache_handover.h"
#include "compute-node/pages/node_source.h"
#include "compute-node/pages/page_cache.h"
#include "compute-node/pages/page_fetcher.h"
#include "compute-node/pages/parent_volume.h"
#include "compute-node/redo/followers.h"
#include "compute-node/volume/mtr_encoder.h"
#include "compute-node/writer/writer.h"

namespace sextant::compute {

struct WriterVolumeOptions {
  // In the order of the peers: the six that a volume is founded on, then the spares.
  std::vector<volume::Member> nodes;
  // False, only with `is_pinned`: the founders are not known, so all nodes are like spares.
  bool has_founders = true;
  // The nodes that are said to have segments of the volume. They are asked first, and others are
  // connected only as members. Empty: any node may have some.
  std::set<std::string> holders;
  // Of later changes to `nodes` and `holders`. Null: there are none.
  std::shared_ptr<NodeSource> node_source;
  // What to make if the nodes hold no volume; nullopt: then refuse.
  std::optional<volume::Geometry> create;
  // The volume of a named database; none: that of `main`, whose id is drawn when it is made.
  VolumeId id;
  // Only the volume `id` is opened, also for `main`. It is waited for, on whichever nodes it lies.
  bool is_pinned = false;
  std::shared_ptr<ParentVolume> parent;  // null unless the volume is a branch
  WriterOptions writer;
  Recovery::Options recovery;
  PageFetcher::Options fetch;
  uint64_t page_cache_bytes = 256ull << 20;
  int page_cache_shards = 16;
  PageFileOptions page_file;
  CacheHandover former_cache;
  // Of recent redo in memory, for readers and those who tail the log.
  uint64_t redo_ring_bytes = 64ull << 20;
  MtrLimits mtr_limits;
  // `followers.hold` is also how long readers have, after an opening, to come back to what they
  // were reading.
  Followers::Options followers;
  // A reader is sent something at most this often.
  absl::Duration feed_interval = absl::Milliseconds(1);
  // The same after a small message with many commits, when messages cost more than their bytes.
  absl::Duration busy_feed_interval = absl::Milliseconds(4);
  // For time travel: everything is kept as it was so long ago.
  absl::Duration retain;
  // A read that needs the volume as it was longer ago is ended, here and on readers, unless that is
  // retained anyway: it would keep ever more log. Zero: none is.
  absl::Duration max_snapshot_age = absl::Hours(1);
  // A storage node that stays away for so long is replaced by a spare of its zone. Zero: only when
  // somebody asks for it.
  absl::Duration replace_after;
  // Where that is not zero, a node that answers without its segment replaces itself after so long.
  // Zero: only when somebody asks for it.
  absl::Duration replace_lost_after;
  // False: a controller replaces the nodes that stay away.
  bool picks_spares = true;
  // The log warns when reads hold so much redo.
  uint64_t large_held_bytes = 256ull << 20;
  // The commits that this node knew of as a reader (ReaderVolume::History).
  std::vector<protocol::DurableStep> history;
  // Ten times as long while the volume is idle.
  absl::Duration tick = absl::Milliseconds(10);
  // How many transactions wait for the write lock. If set, a commit waits for them for at most
  // `commit_delay` (writer/commit_group.h).
  std::function<size_t()> waiting_writers;
  absl::Duration commit_delay = absl::Milliseconds(5);
  // While it opens, nodes that have not answered are asked again so often.
  absl::Duration opening_retry = absl::Milliseconds(500);
  // A view may be opened this long after head() or vdl() returned its read point, at least.
  absl::Duration read_point_grace = absl::Seconds(1);
  // For metrics; called on any thread, must be quick. May be empty.
  std::function<void(absl::Duration)> on_durable;  // from WhenDurable to its OK
  std::function<void(absl::Duration)> on_fetched;  // a page read from segments
  std::function<void(absl::Duration)> on_grown;    // protection groups added, one step
  // For the log: whose reads on this node hold redo. On the timers' thread; may ask the volume.
  std::function<std::string()> name_sessions;
  // For events: a hold on the log has ended for want of room. On the timers' thread; may be empty.
  std::function<void(const std::string&)> on_hold_ended;
  // For who judges the machines: after each of their inputs, with the volume's mutex held. There is
  // a writer once the volume is open. May be empty.
  std::function<void(const Opening&, const Writer*)> on_step;
};

}  // namespace sextant::compute
