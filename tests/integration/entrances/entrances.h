// The rows of the test: every protocol at every kind of node that serves it.
#pragma once

#include <memory>
#include <ostream>
#include <string>

#include "tests/integration/entrances/connection.h"

namespace sextant::testing {

// Decides the port, the SQL dialect and the error codes.
enum class Api { kNative, kMysql, kLibsql, kPlanetscale };
enum class Node { kWriter, kReader, kEdge };

struct Protocol {
  const char* name;
  Api api;
  std::unique_ptr<Connection> (*connect)(const Endpoint&);
  const char* listed_as;     // in `sextant session list`
  bool has_sessions = true;  // false: every statement has a session of its own
};

inline constexpr Protocol kBatch{"GrpcBatch", Api::kNative, ConnectByGrpcBatch, "grpc", false};
inline constexpr Protocol kGrpc{"Grpc", Api::kNative, ConnectByGrpc, "grpc"};
inline constexpr Protocol kChannel{"Channel", Api::kNative, ConnectByChannel, "channel"};
inline constexpr Protocol kLibrary{"Library", Api::kNative, ConnectByLibrary, "channel"};
inline constexpr Protocol kMysql{"Mysql", Api::kMysql, ConnectByMysql, "mysql"};
inline constexpr Protocol kLibsql{"Libsql", Api::kLibsql, ConnectByLibsql, "libsql"};
inline constexpr Protocol kPlanetscale{"Planetscale", Api::kPlanetscale, ConnectByPlanetscale,
                                       "planetscale"};

struct Entrance {
  const Protocol* protocol;
  Node node;

  std::string name() const {
    constexpr const char* kPlaces[] = {"AtWriter", "AtReader", "AtEdge"};
    return std::string(protocol->name) + kPlaces[static_cast<int>(node)];
  }
  Api api() const { return protocol->api; }
  bool has_sessions() const { return protocol->has_sessions; }
  bool has_mysql_dialect() const { return api() == Api::kMysql || api() == Api::kPlanetscale; }
  const char* begin_read_only() const {
    return has_mysql_dialect() ? "START TRANSACTION READ ONLY" : "BEGIN READ ONLY";
  }
  bool writes() const { return node != Node::kReader; }
};

inline void PrintTo(const Entrance& entrance, std::ostream* out) { *out << entrance.name(); }

// clang-format off
inline constexpr Entrance kEntrances[] = {
    {&kBatch, Node::kWriter},       {&kBatch, Node::kReader},
    {&kGrpc, Node::kWriter},        {&kGrpc, Node::kReader},
    {&kChannel, Node::kWriter},     {&kChannel, Node::kReader},
    {&kLibrary, Node::kWriter},
    {&kMysql, Node::kWriter},       {&kMysql, Node::kReader},       {&kMysql, Node::kEdge},
    {&kLibsql, Node::kWriter},      {&kLibsql, Node::kReader},      {&kLibsql, Node::kEdge},
    {&kPlanetscale, Node::kWriter}, {&kPlanetscale, Node::kReader}, {&kPlanetscale, Node::kEdge},
};
// clang-format on

}  // namespace sextant::testing
