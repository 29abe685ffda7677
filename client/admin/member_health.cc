// See member_health.h.
#include "client/admin/member_health.h"

#include <algorithm>

#include "common/base/text.h"
#include "common/quorum/quorum.h"
#include "common/rpc/status_wire.h"

namespace sextant::admin {

std::string WhatMembersLack(const v1::ComputeStatus& writer, bool is_idle) {
  for (const v1::PgProgress& pg : writer.pgs()) {
    for (const v1::MemberProgress& member : pg.members()) {
      const bool has_all = !is_idle || member.scl() >= pg.last_lsn();
      if (rpc::StateOf(member) == MemberState::kStreaming && has_all) continue;
      return Text("pg ", pg.pg(), " on ", member.node(), " is ", member.state(), ", SCL ",
                  member.scl(), " of ", pg.last_lsn());
    }
  }
  return "";
}

std::multimap<std::string, std::string> UnfinishedCopies(const v1::ComputeStatus& writer) {
  std::multimap<std::string, std::string> copies;
  for (const v1::PgProgress& pg : writer.pgs()) {
    for (const v1::MemberProgress& member : pg.members()) {
      if (rpc::StateOf(member) != MemberState::kStreaming &&
          std::ranges::count(pg.changes(), member.node(), &v1::ChangeProgress::to) > 0) {
        copies.emplace(member.node(), member.state());
      }
    }
  }
  return copies;
}

bool CanSpare(const v1::ComputeStatus& writer, const std::set<std::string>& nodes) {
  return std::ranges::all_of(writer.pgs(), [&nodes](const v1::PgProgress& pg) {
    std::multiset<std::string> streaming;
    for (const v1::MemberProgress& member : pg.members()) {
      if (rpc::StateOf(member) == MemberState::kStreaming) streaming.insert(member.node());
    }
    const auto stops = [&nodes](const std::string& node) { return nodes.contains(node); };
    return std::erase_if(streaming, stops) == 0 ||
           CountTowardsQuorum(pg, streaming) >= quorum::kWriteQuorum;
  });
}

bool IsArriving(const v1::PgProgress& pg, const v1::MemberProgress& member) {
  return std::ranges::any_of(pg.changes(), [&member](const v1::ChangeProgress& change) {
    return change.to() == member.node() && change.from() != member.node();
  });
}

int CountTowardsQuorum(const v1::PgProgress& pg, const std::multiset<std::string>& members) {
  int count = static_cast<int>(members.size());
  for (const v1::ChangeProgress& change : pg.changes()) {
    if (members.contains(change.from()) || members.contains(change.to())) --count;
  }
  return count;
}

}  // namespace sextant::admin
