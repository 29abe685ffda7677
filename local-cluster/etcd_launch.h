// How an etcd is started on loopback, for tests and fault runs.
#pragma once

#include <string>
#include <vector>

#include "common/process/process.h"

namespace sextant::edge {

inline constexpr char kEtcd[] = "/usr/bin/etcd";

// Its data and its log go to `folder`; `addresses`: for clients and for peers.
inline cli::LaunchOptions EtcdLaunch(const std::string& folder,
                                     const std::vector<std::string>& addresses) {
  const std::string client = "http://" + addresses[0], peer = "http://" + addresses[1];
  return {.command = {kEtcd, "--data-dir", folder + "/data", "--listen-client-urls", client,
                      "--advertise-client-urls", client, "--listen-peer-urls", peer,
                      "--initial-advertise-peer-urls", peer, "--initial-cluster", "default=" + peer,
                      "--logger", "zap"},
          .log_file = folder + "/etcd.log"};
}

}  // namespace sextant::edge
