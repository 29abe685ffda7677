// Addresses that name a compute node: "reader-1@sextant.example:7200". Core.
//
// Behind a load balancer each connection to HOST:PORT may reach another node. NAME@HOST:PORT means
// the node of that name: a caller connects to HOST:PORT again until it has reached that node.
#pragma once

#include <set>
#include <string>
#include <string_view>

namespace sextant {

// A node's name as addresses and gRPC's metadata carry it. Every byte other than a letter, a digit
// or one of "-._" is percent-encoded.
std::string NodeLabel(std::string_view name);

// The address of the node `name` behind `address`, which may name another one.
std::string AtNode(std::string_view name, std::string_view address);

// The label of the node that `address` names; empty if it names none.
std::string NodeIn(std::string_view address);
inline bool NamesNode(std::string_view address) { return !NodeIn(address).empty(); }

// The part of `address` to connect to.
std::string WithoutNode(std::string_view address);

// Limits the connections that look for one node behind an address.
class Redials {
 public:
  // Counts a connection that reached the node `other`, or none if that is empty. Returns whether
  // another one is worth a try.
  bool Missed(const std::string& other);

 private:
  std::set<std::string> others_;
  size_t misses_ = 0;
};

}  // namespace sextant
