// Lists of names that are separated by commas, as in mysql_lists.h and in sql_mode.
#pragma once

#include <algorithm>
#include <string_view>
#include <vector>

namespace sextant::mysql {

inline std::vector<std::string_view> NamesOf(std::string_view list) {
  std::vector<std::string_view> names;
  while (!list.empty()) {
    names.push_back(list.substr(0, list.find(',')));
    list.remove_prefix(std::min(names.back().size() + 1, list.size()));
  }
  return names;
}

inline bool IsListed(std::string_view list, std::string_view name, char separator = ',') {
  for (size_t at = 0; !name.empty() && (at = list.find(name, at)) != std::string_view::npos; ++at) {
    const size_t end = at + name.size();
    if ((at == 0 || list[at - 1] == separator) && (end == list.size() || list[end] == separator))
      return true;
  }
  return false;
}

}  // namespace sextant::mysql
