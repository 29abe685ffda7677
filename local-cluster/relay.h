// Relay: TCP links between nodes, mostly on loopback, each direction of which can be stalled,
// delayed or cut.
//
// One thread for all links. Bytes are never reordered or altered. A stalled direction is not read
// any more, so its sender fills its own buffers and learns nothing, as with packets that are
// dropped; when the stall ends, everything flows on, as after TCP's retransmission.
//
// Thread-safety: all methods from any thread.
#pragma once

#include <memory>
#include <string>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "absl/time/time.h"

namespace sextant::fault {

// What becomes of the bytes of one direction.
struct Direction {
  bool is_stalled = false;
  absl::Duration delay;
  absl::Duration jitter = {};  // adds a random part of it to the delay
};

struct LinkFault {
  Direction there, back;  // from who connected to who listens, and the other way
  // Connections are reset, and new ones as soon as they are made.
  bool is_cut = false;
};

class Relay {
 public:
  // UNAVAILABLE: no thread or descriptors left.
  static absl::StatusOr<std::unique_ptr<Relay>> Start();
  virtual ~Relay() = default;  // cuts everything

  // The port, of loopback unless `listen` says otherwise, on which `from` reaches `target`
  // ("127.0.0.1:4711"), which listens for `to`. ALREADY_EXISTS: that link is there; UNAVAILABLE: no
  // port is left; INVALID_ARGUMENT: that is no address.
  virtual absl::StatusOr<int> AddLink(const std::string& from, const std::string& to,
                                      const std::string& target,
                                      const std::string& listen = "127.0.0.1:0") = 0;

  // From now on, also for connections that are open. NOT_FOUND: there is no such link.
  virtual absl::Status Set(const std::string& from, const std::string& to,
                           const LinkFault& fault) = 0;
  // Everything passes again.
  virtual void HealAll() = 0;

  // Bytes passed on since the start, both directions. For what a run reports.
  virtual uint64_t passed_bytes() const = 0;
};

}  // namespace sextant::fault
