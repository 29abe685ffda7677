// The login with which this process speaks to the compute nodes of one database.
#pragma once

#include <string>

#include "client/database_list.h"
#include "common/auth/authorization.h"
#include "common/file/file.h"
#include "common/rpc/channel.h"

namespace sextant::client {

// For connections that are made from now on. Without a login in its file there is none: the login
// of another database is not shown to these nodes.
inline void UseLoginOf(const DatabaseEntry& database) {
  const std::string text = file::Read(database.login_file).value_or("");
  const std::string header = auth::HeaderOf(text.substr(0, text.find('\n'))).value_or("");
  for (const std::string& node : database.nodes) rpc::UseLoginAt(node, header);
}

}  // namespace sextant::client
