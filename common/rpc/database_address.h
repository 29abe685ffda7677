// Addresses that name a database at a machine: "m1:7002/shop".
//
// Under agents, compute nodes move between machines and ports. The agent at such an address answers
// ComputeService.GetStatus with the database's present `compute_nodes`.
#pragma once

#include <string>
#include <vector>

#include "common/base/database.h"
#include "common/base/host_port.h"

namespace sextant::rpc {

// MakeChannel puts the name into the metadata of each call, under this key.
inline constexpr char kDatabaseKey[] = "sextant-database";

// Returns the database that `address` names, or "". Other targets of gRPC contain slashes too.
inline std::string DatabaseIn(const std::string& address) {
  const size_t slash = address.find('/');
  if (slash == std::string::npos || IsGrpcTarget(address)) return "";
  const std::string name = address.substr(slash + 1);
  return CheckDatabaseName(name).ok() ? name : "";
}

inline bool NamesDatabase(const std::string& address) { return !DatabaseIn(address).empty(); }

inline std::string WithoutDatabase(const std::string& address) {
  return NamesDatabase(address) ? address.substr(0, address.find('/')) : address;
}

inline std::string AtDatabase(const std::string& address, const std::string& name) {
  return WithoutDatabase(address) + "/" + name;
}

inline std::vector<std::string> DatabaseAddressesIn(std::vector<std::string> endpoints) {
  std::erase_if(endpoints, [](const std::string& each) { return !NamesDatabase(each); });
  return endpoints;
}

inline std::vector<std::string> NodeAddressesIn(std::vector<std::string> endpoints) {
  std::erase_if(endpoints, NamesDatabase);
  return endpoints;
}

}  // namespace sextant::rpc
