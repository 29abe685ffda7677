// EtcdProcess: an etcd of a test's own, on loopback.
#pragma once

#include <gtest/gtest.h>

#include <csignal>
#include <filesystem>
#include <string>
#include <vector>

#include "client/routes/etcd_client.h"
#include "common/base/check.h"
#include "common/process/process.h"
#include "local-cluster/addresses.h"
#include "local-cluster/etcd_launch.h"
#include "tests/support/await.h"
#include "tests/support/temporary_folder.h"

namespace sextant::edge {

// Ends the test where it is not installed, and says so.
#define SKIP_WITHOUT_ETCD()                             \
  if (!std::filesystem::exists(::sextant::edge::kEtcd)) \
  GTEST_SKIP() << "etcd-server is not installed"

class EtcdProcess {
 public:
  EtcdProcess() {
    const auto addresses = cli::PickAddresses(2);
    SEXTANT_CHECK(addresses.ok()) << addresses.status().ToString();
    addresses_ = *addresses;
    Start();
  }
  ~EtcdProcess() { Kill(); }
  EtcdProcess(const EtcdProcess&) = delete;

  const std::string& address() const { return addresses_[0]; }  // HOST:PORT
  void Start() {
    const auto launched = cli::Launch(EtcdLaunch(folder_.path(), addresses_));
    SEXTANT_CHECK(launched.ok()) << launched.status().ToString();
    process_ = *launched;
    EXPECT_TRUE(testing::Await([&] { return EtcdClient({address()}).Read("any/").ok(); }));
  }
  void Kill() {
    cli::Signal(process_, SIGKILL).IgnoreError();
    cli::WaitForExit(process_, absl::Minutes(1));
  }
  // What it had; while it does not run.
  void Forget() { std::filesystem::remove_all(folder_.path() + "/data"); }

 private:
  testing::TemporaryFolder folder_;
  std::vector<std::string> addresses_;  // for clients, for peers
  cli::ProcessId process_;
};

}  // namespace sextant::edge
