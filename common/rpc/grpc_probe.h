// GrpcProbe passes tokens through gRPC's own threads, which cannot tell the watchdog of their
// progress themselves. No token uses the network or a timer, so none depends on a clock.
#pragma once

#include <cstddef>
#include <memory>

namespace grpc {
class Channel;
}

namespace sextant::rpc {

class GrpcProbe {
 public:
  GrpcProbe();
  // Returns when the tokens are back. Until then, the calling thread stands for gRPC's threads.
  void PassTokens();

 private:
  const std::shared_ptr<grpc::Channel> lame_channel_;
  size_t tokens_ = 0;
};

}  // namespace sextant::rpc
