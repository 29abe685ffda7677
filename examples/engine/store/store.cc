// See store.h.
//
// A page holds its kind, the number of its entries, and the entries: key and value, each after its
// length. The root keeps its place: when it is full, both halves move to new pages.
#include "examples/engine/store/store.h"

#include <map>
#include <utility>
#include <vector>

#include "common/base/coding.h"
#include "common/base/status.h"
#include "common/base/text.h"
#include "common/run/thread.h"

namespace sextant::example {

constexpr char kHeader = 'H', kLeaf = 'L', kInner = 'I';

// A leaf has values; an inner node has its children's pages, each by the lowest key that may be
// below it.
struct Node {
  char kind = kLeaf;
  std::map<std::string, std::string> entries;
};

namespace {

using client::Page;
using client::PageEdit;

std::string Encode(const Node& node) {
  std::string bytes(1, node.kind);
  PutVarint(&bytes, node.entries.size());
  for (const auto& [key, value] : node.entries) {
    PutVarint(&bytes, key.size());
    PutVarint(&bytes, value.size());
    bytes += key + value;
  }
  return bytes;
}

absl::StatusOr<Node> Decode(std::string_view bytes) {
  const absl::Status damaged = absl::DataLossError("this page does not belong to a store");
  Node node{.kind = bytes[0]};
  bytes.remove_prefix(1);
  uint64_t count = 0, key = 0, value = 0;
  if ((node.kind != kLeaf && node.kind != kInner) || !GetVarint(&bytes, &count)) return damaged;
  for (; count > 0; --count) {
    if (!GetVarint(&bytes, &key) || !GetVarint(&bytes, &value)) return damaged;
    if (key > bytes.size() || value > bytes.size() - key) return damaged;
    node.entries.emplace_hint(node.entries.end(), bytes.substr(0, key), bytes.substr(key, value));
    bytes.remove_prefix(key + value);
  }
  if (node.kind == kInner && node.entries.empty()) return damaged;
  return node;
}

std::string ToValue(uint64_t number) {
  std::string value;
  PutFixed64(&value, number);
  return value;
}

uint64_t ToNumber(std::string_view value) {
  uint64_t number = 0;
  return GetFixed64(&value, &number) ? number : 0;
}

// The last entry that is not above `key`.
template <typename Entries>
auto ChildOf(Entries& entries, const std::string& key) {
  const auto above = entries.upper_bound(key);
  return above == entries.begin() ? above : std::prev(above);
}

// The upper half by bytes. No entry takes more than a quarter of a page, so both halves fit.
Node SplitOff(Node* node) {
  Node upper{.kind = node->kind};
  const size_t half = Encode(*node).size() / 2;
  while (Encode(upper).size() < half) {
    upper.entries.insert(node->entries.extract(std::prev(node->entries.end())));
  }
  return upper;
}

}  // namespace

// In the page where every volume has the setting of its archive (`sextant backup start`).
constexpr uint64_t kArchiveByte = 1 << 30;

struct Store::Path {
  struct Visited {
    uint64_t page = 0;
    uint64_t lsn = 0;  // of the version that was read
    Node node;
  };
  uint64_t read_point = 0;
  std::vector<Visited> nodes;  // from the root to a leaf
};

absl::StatusOr<std::unique_ptr<Store>> Store::Open(client::Volume* volume, uint64_t first) {
  ASSIGN_OR_RETURN(const client::VolumeFacts facts, volume->Facts());
  const uint32_t page_bytes = facts.page_bytes;
  const auto image = [page_bytes](std::string bytes) {
    bytes.resize(page_bytes);
    return bytes;
  };
  for (;;) {
    const absl::StatusOr<Page> header = volume->ReadPage(first);
    const bool is_beyond_end = absl::IsOutOfRange(header.status());  // the volume will grow
    if (!header.ok() && !is_beyond_end) return header.status();
    if (header.ok() && header->bytes[0] == kHeader) {
      return std::unique_ptr<Store>(new Store(volume, first, page_bytes));
    }
    if (header.ok() && header->lsn != 0) {
      return absl::FailedPreconditionError(
          Text("page ", first, " holds something else: name another one"));
    }
    const absl::Status made =
        volume
            ->Append({{.page = first, .image = image(kHeader + ToValue(2)), .base_lsn = 0},
                      {.page = first + 1, .image = image(Encode(Node{})), .base_lsn = 0}})
            .status();
    if (!made.ok() && !absl::IsAborted(made)) return made;  // aborted: somebody else has made it
  }
}

absl::StatusOr<Store::Path> Store::Descend(const std::string& key) {
  Path path;
  for (uint64_t number = root();;) {
    absl::StatusOr<Page> page =
        path.nodes.empty() ? volume_.ReadPage(number) : volume_.ReadPage(number, path.read_point);
    if (absl::IsOutOfRange(page.status()) && !path.nodes.empty()) {
      // The walk took so long that its moment is no longer kept: begin a new one.
      path.nodes.clear();
      number = root();
      continue;
    }
    if (!page.ok()) return page.status();
    path.read_point = page->read_point;
    ASSIGN_OR_RETURN(Node node, Decode(page->bytes));
    path.nodes.push_back({number, page->lsn, std::move(node)});
    const Node& last = path.nodes.back().node;
    if (last.kind == kLeaf) return path;
    number = ToNumber(ChildOf(last.entries, key)->second);
  }
}

// The pages along the path that have changed, and those that are new since a node was full.
absl::StatusOr<std::vector<PageEdit>> Store::EditsOf(Path path) {
  std::vector<PageEdit> edits;
  const auto add = [&](uint64_t page, std::string bytes, std::optional<uint64_t> base_lsn) {
    bytes.resize(page_bytes_);
    edits.push_back({.page = page, .image = std::move(bytes), .base_lsn = base_lsn});
  };
  Page header;
  uint64_t used = 0;
  const auto add_new = [&](const Node& node) {
    if (first_ + used == kArchiveByte / page_bytes_) ++used;
    add(first_ + used, Encode(node), std::nullopt);
    return ToValue(first_ + used++);
  };
  for (size_t i = path.nodes.size(); i-- > 0;) {
    Path::Visited& at = path.nodes[i];
    const bool is_full = Encode(at.node).size() > page_bytes_;
    if (is_full && used == 0) {
      ASSIGN_OR_RETURN(header, volume_.ReadPage(first_, path.read_point));
      used = ToNumber(std::string_view(header.bytes).substr(1));
    }
    if (is_full) {
      const Node upper = SplitOff(&at.node);
      const std::string lowest = upper.entries.begin()->first;
      if (i > 0) {
        path.nodes[i - 1].node.entries[lowest] = add_new(upper);
      } else {
        const Node lower = std::exchange(at.node, Node{.kind = kInner});
        at.node.entries[""] = add_new(lower);
        at.node.entries[lowest] = add_new(upper);
      }
    }
    add(at.page, Encode(at.node), at.lsn);
    if (!is_full) break;  // those above are as they were
  }
  if (used > 0) add(first_, kHeader + ToValue(used), header.lsn);
  return edits;
}

absl::Status Store::Change(const std::string& key, const std::optional<std::string>& value) {
  if (key.size() + value.value_or("").size() + 16 > page_bytes_ / 4) {
    return absl::InvalidArgumentError("key and value take more than a quarter of a page");
  }
  for (;;) {
    ASSIGN_OR_RETURN(Path path, Descend(key));
    auto& entries = path.nodes.back().node.entries;
    if (value.has_value()) {
      entries[key] = *value;
    } else {
      entries.erase(key);  // a leaf may be empty, and stays
    }
    absl::StatusOr<std::vector<PageEdit>> edits = EditsOf(std::move(path));
    if (absl::IsOutOfRange(edits.status())) continue;  // its moment is no longer kept
    if (!edits.ok()) return edits.status();
    const absl::Status appended = volume_.Append(*std::move(edits)).status();
    if (!absl::IsAborted(appended)) return appended;
    run::Pause(absl::Milliseconds(1));  // another writer was quicker: let it become durable
  }
}

absl::Status Store::Put(const std::string& key, const std::string& value) {
  return Change(key, value);
}
absl::Status Store::Erase(const std::string& key) { return Change(key, std::nullopt); }

absl::StatusOr<std::string> Store::Get(const std::string& key) {
  ASSIGN_OR_RETURN(const Path path, Descend(key));
  const auto& entries = path.nodes.back().node.entries;
  const auto found = entries.find(key);
  if (found == entries.end()) return absl::NotFoundError(Text("there is no ", key));
  return found->second;
}

absl::Status Store::List(const std::string& from, const Take& take) {
  ASSIGN_OR_RETURN(const auto moment, volume_.Hold());
  return ListBelow(root(), *moment, from, take).status();
}

absl::StatusOr<bool> Store::ListBelow(uint64_t page, const client::ReadPoint& at,
                                      const std::string& from, const Take& take) {
  ASSIGN_OR_RETURN(const Page read, volume_.ReadPage(page, at));
  ASSIGN_OR_RETURN(const Node node, Decode(read.bytes));
  const bool is_leaf = node.kind == kLeaf;
  auto entry = is_leaf ? node.entries.lower_bound(from) : ChildOf(node.entries, from);
  for (bool goes_on = true; entry != node.entries.end(); ++entry) {
    if (is_leaf) {
      goes_on = take(entry->first, entry->second);
    } else {
      ASSIGN_OR_RETURN(goes_on, ListBelow(ToNumber(entry->second), at, from, take));
    }
    if (!goes_on) return false;
  }
  return true;
}

}  // namespace sextant::example
