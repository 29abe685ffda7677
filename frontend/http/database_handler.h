// DatabaseHandler: passes a request to the database that it names, by a path that begins with
// /db/NAME or by a user USER+NAME. PlanetScale's clients drop the path of their URL.
#pragma once

#include <memory>
#include <utility>

#include "frontend/databases.h"
#include "frontend/http/http_server.h"

namespace sextant::frontend {

inline constexpr std::string_view kDatabasePath = "/db/";

class DatabaseHandler final : public HttpHandler {
 public:
  // `own` gets the requests that name none. `others` outlives it, or is null.
  DatabaseHandler(Database own, const OtherDatabases* others)
      : own_(std::move(own)), others_(others) {}

  void Handle(HttpRequest request, std::shared_ptr<HttpAnswer> answer) override;
  void EverySecond() override;

 private:
  const Database own_;
  const OtherDatabases* const others_;
};

}  // namespace sextant::frontend
