// The message by which a compute node tells another one its address. It travels in the metadata of
// a status request.
#pragma once

namespace sextant::server {

// A serialized ComputeStatus with the sender's database, region and volume. Its only compute node
// is the sender.
inline constexpr char kAnnouncementKey[] = "sextant-announcement-bin";
// In the answer's trailing metadata: the receiver knows the sender only from its announcements.
inline constexpr char kRepeatAnnouncementKey[] = "sextant-repeat-announcement";

}  // namespace sextant::server
