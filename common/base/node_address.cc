// See node_address.h.
#include "common/base/node_address.h"

#include <algorithm>

#include "absl/strings/ascii.h"
#include "common/base/text.h"

namespace sextant {
namespace {

// A balancer that chooses at random hides a live node from so many connections, times the number
// of its other nodes, in less than one search of a thousand.
constexpr size_t kMissesPerNode = 10;

// The position of the "@" after the label, or npos. The path of a Unix socket may contain one too.
size_t LabelEnd(std::string_view address) {
  const size_t end = address.find_first_of("@:");
  return end != std::string_view::npos && address[end] == '@' ? end : std::string_view::npos;
}

}  // namespace

std::string NodeLabel(std::string_view name) {
  constexpr std::string_view kHexDigits = "0123456789ABCDEF";
  std::string label;
  for (const char c : name) {
    const auto byte = static_cast<unsigned char>(c);
    if (absl::ascii_isalnum(byte) || c == '-' || c == '.' || c == '_') {
      label += c;
    } else {
      label += {'%', kHexDigits[byte / 16], kHexDigits[byte % 16]};
    }
  }
  return label;
}

std::string AtNode(std::string_view name, std::string_view address) {
  return name.empty() ? std::string(address) : Text(NodeLabel(name), "@", WithoutNode(address));
}

std::string NodeIn(std::string_view address) {
  const size_t end = LabelEnd(address);
  if (end == std::string_view::npos) return "";
  // A user may have typed the name. What is encoded already stays as it is.
  std::string label;
  for (const char c : address.substr(0, end)) label += c == '%' ? "%" : NodeLabel({&c, 1});
  return label;
}

std::string WithoutNode(std::string_view address) {
  const size_t end = LabelEnd(address);
  return std::string(end == std::string_view::npos ? address : address.substr(end + 1));
}

bool Redials::Missed(const std::string& other) {
  if (!other.empty()) others_.insert(other);
  return ++misses_ < kMissesPerNode * std::max<size_t>(others_.size(), 1);
}

}  // namespace sextant
