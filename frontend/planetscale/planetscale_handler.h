// PlanetscaleHandler: PlanetScale's API over HTTP, on SQL sessions, with the rules of
// frontend/mysql.
//
//   POST /psdb.v1alpha1.Database/Execute /psdb.v1alpha1.Database/CreateSession
#pragma once

#include <memory>
#include <string>
#include <utility>

#include "frontend/http/http_server.h"
#include "frontend/planetscale/dialogue.h"
#include "sql/session/session_registry.h"

namespace sextant::frontend {

class PlanetscaleHandler final : public HttpHandler {
 public:
  // `sessions`, `authenticator` and `others` outlive it; where `authenticator` is null, everybody
  // may do everything. `others`: gets all other paths. What a client has open ends when it has not
  // asked for `idle_limit`.
  PlanetscaleHandler(sql::SessionRegistry* sessions, HttpHandler* others,
                     auth::Authenticator* authenticator = nullptr,
                     absl::Duration idle_limit = absl::Minutes(1));

  // The name that MySQL's dialect has for it; before the first request.
  void SetDatabase(std::string name) { database_ = std::move(name); }

  void Handle(HttpRequest request, std::shared_ptr<HttpAnswer> answer) override;
  void EverySecond() override;
  size_t open_dialogues() const { return dialogues_.size(); }

 private:
  struct Call;
  void Execute(HttpRequest request, auth::Login login, std::shared_ptr<HttpAnswer> answer);
  // `dialogue`: what the call's session has open; null: it is gone.
  void Run(const std::shared_ptr<Call>& call, std::shared_ptr<Dialogue> dialogue);
  void Answer(const Call& call, std::shared_ptr<Dialogue> dialogue, const std::string& result);

  sql::SessionRegistry& sessions_;
  HttpHandler& others_;
  auth::Authenticator* const authenticator_;
  std::string database_ = kMainDatabase;
  const std::string why_gone_;
  OpenDialogues dialogues_;
};

}  // namespace sextant::frontend
