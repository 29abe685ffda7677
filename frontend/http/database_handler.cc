// See database_handler.h.
#include "frontend/http/database_handler.h"

#include <algorithm>
#include <memory>
#include <string>
#include <utility>

#include "absl/strings/escaping.h"
#include "absl/strings/match.h"
#include "frontend/database_user.h"
#include "frontend/hrana/errors.h"

namespace sextant::frontend {
namespace {

std::string TakeNameFromPath(std::string* path) {
  if (!path->starts_with(kDatabasePath)) return "";
  const size_t end = std::min(path->find('/', kDatabasePath.size()), path->size());
  std::string name = path->substr(kDatabasePath.size(), end - kDatabasePath.size());
  if (!name.empty()) path->erase(0, end);
  return name;
}

std::string TakeNameFromUser(std::string* authorization) {
  constexpr absl::string_view kScheme = "Basic ";
  std::string login;
  if (!absl::StartsWithIgnoreCase(*authorization, kScheme) ||
      !absl::Base64Unescape(absl::string_view(*authorization).substr(kScheme.size()), &login)) {
    return "";
  }
  const size_t end = std::min(login.find(':'), login.size());
  std::string user = login.substr(0, end);
  std::string name = TakeDatabaseOfUser(&user);
  if (!name.empty()) *authorization = Text(kScheme, absl::Base64Escape(user + login.substr(end)));
  return name;
}

// A handler keeps the answer while it works on a request, so the answer keeps the handler.
std::shared_ptr<HttpAnswer> KeepingDatabase(const Database& database,
                                            std::shared_ptr<HttpAnswer> answer) {
  if (database.owner == nullptr) return answer;
  using Both = std::pair<std::shared_ptr<const void>, std::shared_ptr<HttpAnswer>>;
  const auto both = std::make_shared<Both>(database.owner, std::move(answer));
  return {both, both->second.get()};
}

}  // namespace

void DatabaseHandler::Handle(HttpRequest request, std::shared_ptr<HttpAnswer> answer) {
  const std::string in_path = TakeNameFromPath(&request.path);
  const std::string in_user = TakeNameFromUser(&request.authorization);
  if (!in_path.empty() && !in_user.empty() && !absl::EqualsIgnoreCase(in_path, in_user)) {
    return answer->Send(400, hrana::ErrorText("the path and the user name different databases",
                                              hrana::kBadRequest));
  }
  const absl::StatusOr<Database> database =
      ChooseDatabase(own_, others_, in_path.empty() ? in_user : in_path);
  if (database.ok()) {
    return database->http->Handle(std::move(request),
                                  KeepingDatabase(*database, std::move(answer)));
  }
  answer->Send(404, hrana::ErrorText(View(database.status().message()), hrana::kBadRequest));
}

void DatabaseHandler::EverySecond() {
  own_.http->EverySecond();
  if (others_ == nullptr) return;
  for (const Database& other : others_->All()) other.http->EverySecond();
}

}  // namespace sextant::frontend
