// Lists of Protobuf messages that are kept in the order of their names. Pure.
#pragma once

#include <google/protobuf/repeated_field.h>

#include <algorithm>
#include <string_view>
#include <utility>

namespace sextant::fleet {

// Null if there is none. The list need not be in order.
template <typename List>
auto* FindNamed(List& list, std::string_view name) {
  const auto found = std::find_if(list.begin(), list.end(),
                                  [name](const auto& each) { return each.name() == name; });
  return found == list.end() ? nullptr : &*found;
}

// The same by a binary search, for a list that is in order.
template <typename List>
auto* FindInOrder(List& list, std::string_view name) {
  const auto found = std::partition_point(list.begin(), list.end(),
                                          [name](const auto& each) { return each.name() < name; });
  return found == list.end() || found->name() != name ? nullptr : &*found;
}

// Replaces the element of the same name, or inserts one.
template <typename Record>
void PutNamed(Record record, google::protobuf::RepeatedPtrField<Record>* list) {
  if (Record* const known = FindNamed(*list, record.name())) {
    *known = std::move(record);
    return;
  }
  list->Add(std::move(record));
  for (int i = list->size() - 1; i > 0 && list->Get(i).name() < list->Get(i - 1).name(); --i) {
    list->SwapElements(i, i - 1);
  }
}

template <typename Record, typename Predicate>
void EraseIf(google::protobuf::RepeatedPtrField<Record>* list, Predicate is_erased) {
  list->erase(std::remove_if(list->begin(), list->end(), is_erased), list->end());
}

// The fleet's messages have no maps, so equal values have equal bytes.
template <typename Message>
bool AreEqual(const Message& a, const Message& b) {
  return a.SerializeAsString() == b.SerializeAsString();
}

}  // namespace sextant::fleet
