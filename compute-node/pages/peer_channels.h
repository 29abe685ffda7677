// PeerChannels: the two gRPC connections to one storage node. They follow its address.
//
// Thread-safety: all methods from any thread.
#pragma once

#include <functional>
#include <memory>
#include <mutex>
#include <string>
#include <utility>

#include "common/rpc/channel.h"
#include "sextant/v1/storage.grpc.pb.h"

namespace sextant::compute {

class PeerChannels {
 public:
  // Pages travel outside gRPC, so most of these have calls only while the volume opens.
  static constexpr rpc::ChannelOptions kOnDemand{.idle_timeout_ms = 5000};
  struct Stubs {
    const std::string address;
    const std::shared_ptr<grpc::Channel> channel =
        rpc::MakeChannel(address, kOnDemand);  // of `control`
    v1::StorageService::Stub control{channel}, reads{rpc::MakeChannel(address, kOnDemand)};
  };

  // `locate`: as in GrpcPeerOptions. `opened` is told the address of new connections.
  PeerChannels(std::string address, std::function<std::string()> locate,
               std::function<void(const std::string&)> opened)
      : locate_(std::move(locate)), opened_(std::move(opened)), address_(std::move(address)) {}

  // To the node's present address.
  std::shared_ptr<Stubs> Get() {
    std::unique_lock lock(mutex_);
    std::string address = locate_ != nullptr ? locate_() : "";
    if (address.empty()) address = address_;
    if (stubs_ != nullptr && address == address_) return stubs_;
    address_ = address;
    auto moved = Open(address);
    const auto old = std::exchange(stubs_, moved);  // destroyed without the mutex
    lock.unlock();
    opened_(address);
    return moved;
  }

  // To the address that was called last.
  std::shared_ptr<grpc::Channel> LastChannel() {
    std::lock_guard lock(mutex_);
    if (stubs_ == nullptr) stubs_ = Open(address_);
    return stubs_->channel;
  }

  // The caller destroys them, without the mutex. The next call makes new ones.
  std::shared_ptr<Stubs> Take() {
    std::lock_guard lock(mutex_);
    return std::exchange(stubs_, nullptr);
  }

  // For a caller that has waited itself: what the channels put off by themselves would only keep a
  // node that is back waiting. A name that was gone they would look up again after two minutes, at
  // worst.
  void Renew() {
    auto renewed = Open(Get()->address);
    std::lock_guard lock(mutex_);
    if (address_ == renewed->address) stubs_.swap(renewed);
  }

 private:
  static std::shared_ptr<Stubs> Open(const std::string& address) {
    return std::shared_ptr<Stubs>(new Stubs{address});
  }

  const std::function<std::string()> locate_;
  const std::function<void(const std::string&)> opened_;
  std::mutex mutex_;  // of what follows
  std::string address_;
  std::shared_ptr<Stubs> stubs_;  // to address_; null until a call needs them
};

}  // namespace sextant::compute
