// RefusedCall: a stream that ends as soon as it begins, and says why.
#pragma once

#include "absl/status/status.h"
#include "common/rpc/status.h"

namespace sextant::server {

// `Reactor`: one of gRPC's for streams. gRPC's OnDone deletes it.
template <typename Reactor>
class RefusedCall final : public Reactor {
 public:
  explicit RefusedCall(const absl::Status& why) { this->Finish(rpc::ToGrpc(why)); }
  void OnDone() override { delete this; }
};

}  // namespace sextant::server
