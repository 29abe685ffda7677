// See cluster_poll.h.
#include "client/admin/cluster_poll.h"

#include <algorithm>
#include <future>
#include <iterator>
#include <utility>

namespace sextant::admin {
namespace {

// Moves the named nodes among those from index `first` on to that index. Returns their addresses.
std::vector<std::string> BringForward(const std::set<std::string>& names, ptrdiff_t first,
                                      std::vector<StorageNodeView>* nodes) {
  const auto is_named = [&names](const StorageNodeView& node) { return names.contains(node.name); };
  const auto end = std::stable_partition(nodes->begin() + first, nodes->end(), is_named);
  std::vector<std::string> addresses;
  for (auto node = nodes->begin() + first; node != end; ++node) addresses.push_back(node->address);
  return addresses;
}

}  // namespace

ClusterStatus PollCluster(KnownNodes known, std::set<std::string> holders,
                          const StatusSources& sources) {
  if (holders.empty()) {
    for (const StorageNodeView& node : known.storage) holders.insert(node.name);
  }
  auto polled =
      std::async(std::launch::async, sources.storage, BringForward(holders, 0, &known.storage));
  const std::vector<ComputeNodeAnswer> compute = sources.compute();
  std::vector<StorageAnswer> storage = polled.get();
  const std::vector<std::string> rest =
      BringForward(MemberNodes(compute), std::ssize(storage), &known.storage);
  if (!rest.empty()) std::ranges::move(sources.storage(rest), std::back_inserter(storage));
  return MakeClusterStatus(std::move(known), storage, compute);
}

}  // namespace sextant::admin
