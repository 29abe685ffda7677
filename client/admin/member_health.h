// Whether every storage node has what there is, by what a compute node says.
#pragma once

#include <map>
#include <set>
#include <string>

#include "sextant/v1/compute.pb.h"

namespace sextant::admin {

// Of an open writer: which member of which group is not there, or lacks something; empty: none
// does. `is_idle`: nobody writes, so that each must hold the very last record.
std::string WhatMembersLack(const v1::ComputeStatus& writer, bool is_idle);

// The nodes that are making a new copy of a group, with the state of each copy.
std::multimap<std::string, std::string> UnfinishedCopies(const v1::ComputeStatus& writer);
// Whether every group has a write quorum of streaming members without `nodes`, or lacks these
// members anyway.
bool CanSpare(const v1::ComputeStatus& writer, const std::set<std::string>& nodes);

// Whether the member is the target of a move that is not finished.
bool IsArriving(const v1::PgProgress& pg, const v1::MemberProgress& member);

// How many of `members` (by node) count towards the group's quorum. A member that is being replaced
// and its candidate count as one, and only if both are among them.
int CountTowardsQuorum(const v1::PgProgress& pg, const std::multiset<std::string>& members);

}  // namespace sextant::admin
