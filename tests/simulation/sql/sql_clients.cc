// See sql_clients.h.
#include "tests/simulation/sql/sql_clients.h"

#include <utility>

#include "client/directory.h"
#include "common/run/thread.h"
#include "fault/load/library_stream.h"
#include "tests/simulation/sql/sql_transport.h"

namespace sextant::simulation {
namespace {

constexpr absl::Duration kAnswerPatience = absl::Seconds(60);
constexpr int kAttempts = 5;  // of the client library, as far as they take all their time

std::vector<std::string> AddressesOf(const SqlEndpoints& endpoints) {
  std::vector<std::string> addresses;
  for (const auto& [address, endpoint] : endpoints) addresses.push_back(address);
  return addresses;
}

}  // namespace

SqlClients::SqlClients(Sim* sim, Network* network, const SqlPlan& plan, SqlEndpoints writers,
                       SqlEndpoints readers)
    : sim_(*sim),
      network_(*network),
      plan_(plan),
      writers_(std::move(writers)),
      readers_(std::move(readers)),
      process_(sim_.loop.AddProcess(absl::ZeroDuration(), 1)) {}

void SqlClients::Start() {
  sim_.loop.Start(process_);
  life_ = std::make_unique<Life>(&sim_, process_);
  life_->Run([this] { Run(); });
}

void SqlClients::End() {
  if (life_ == nullptr) return;
  sim_.loop.Kill(process_);
  life_->End([] {});
  life_ = nullptr;
}

// Bare streams, or sessions of the client library, which finds the nodes by itself.
fault::OpenStream SqlClients::Opener(client::Transport* transport) const {
  if (!plan_.by_library) {
    return [transport](const std::string& address, absl::Duration patience) {
      return transport->Open(address, patience);
    };
  }
  std::vector<std::string> addresses = AddressesOf(writers_);
  for (const std::string& address : AddressesOf(readers_)) addresses.push_back(address);
  const auto directory = std::make_shared<client::Directory>(addresses, sim_.rng.Next(), transport);
  return [this, directory](const std::string& address, absl::Duration patience) {
    const client::SessionOptions options{.preference = readers_.contains(address)
                                                           ? client::Preference::kReader
                                                           : client::Preference::kWriter,
                                         .connect_patience = patience,
                                         .patience = kAttempts * plan_.timeout};
    return std::make_unique<fault::LibraryStream>(
        address, std::make_unique<client::SqlCalls>(directory, options, sim_.rng.Next()));
  };
}

void SqlClients::Run() {
  fault::LoadOptions options;
  options.writers = AddressesOf(writers_);
  options.readers = AddressesOf(readers_);
  options.writers_move = true;
  options.clients = plan_.clients;
  options.seed = sim_.rng.Next() + plan_.variant;
  options.timeout = plan_.timeout;
  options.rest = plan_.rest;
  SqlEndpoints all = writers_;
  all.insert(readers_.begin(), readers_.end());
  SqlTransport transport(&network_, process_, std::move(all), plan_.timeout);
  options.open = Opener(&transport);
  if (!fault::Load::Prepare(options.writers, kAnswerPatience, options.open).ok()) return;
  fault::Load load(options);
  load.Start();
  while (!is_finishing_ && !Life::IsOver()) {
    run::Pause(absl::Milliseconds(5));
    commits_ = static_cast<uint64_t>(load.commits());
  }
  load.Stop();
  if (Life::IsOver()) return;
  transport.AllowMore(absl::Seconds(1));  // the day's time limit is meant for a few rows
  const auto whole = load.ReadAll(kAnswerPatience);
  if (Life::IsOver() || !whole.ok()) return;
  Judge(load.record());
  is_done_ = true;
}

void SqlClients::Judge(const fault::LoadRecord& record) {
  sim_.report.sql_requests += record.samples.size();
  for (const fault::Anomaly& anomaly : fault::Judge(record, fault::kBankTotal)) {
    sim_.Violate("SQL", anomaly.kind, ": ", anomaly.detail);
  }
}

}  // namespace sextant::simulation
