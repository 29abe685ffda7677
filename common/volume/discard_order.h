// How an agent makes a storage node start without its segments of the database main. Core.
//
// The order is a file in the data directory. The node deletes it before it serves, so it cannot
// concern segments that are created later.
#pragma once

#include <string>

namespace sextant::volume {

inline std::string DiscardOrderPath(const std::string& data_dir) {
  return data_dir + "/DISCARD-MAIN";
}

}  // namespace sextant::volume
