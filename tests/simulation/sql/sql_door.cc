// See sql_door.h.
#include "tests/simulation/sql/sql_door.h"

#include <utility>

#include "compute-node/sql/shard/shard_engine.h"
#include "sql/request/wire.h"

namespace sextant::simulation {
namespace {

sql::SqlOptions OptionsOf(const SqlPlan& plan, bool is_read_only) {
  sql::SqlOptions options;
  options.threads = 2;
  options.max_idle_connections = 3;
  options.default_timeout = plan.timeout;
  options.idle_write_limit = options.idle_read_limit = plan.idle_limit;
  options.is_read_only = is_read_only;
  return options;
}

// Gathers the responses to one request.
class Answers final : public sql::ResponseSink {
 public:
  explicit Answers(SqlAnswer answer) : answer_(std::move(answer)) {}

  void Send(sql::Response response, std::function<void(bool)> sent) override {
    const bool is_last = response.is_last;
    sql::ToProto(std::move(response), &reply_.responses.emplace_back());
    if (is_last && !Life::IsOver()) answer_(std::move(reply_));
    sent(true);
  }
  bool is_one_shot() const override { return false; }
  void Abort() override {}

 private:
  const SqlAnswer answer_;
  SqlReply reply_;
};

}  // namespace

SqlDoor::SqlDoor(Sim* sim, Life* life, ProcessId process, const SqlPlan& plan,
                 compute::PageVolume* volume, compute::WriteLock* write_lock, bool is_read_only)
    : sim_(*sim),
      life_(*life),
      process_(process),
      plan_(plan),
      volume_(*volume),
      write_lock_(*write_lock),
      is_read_only_(is_read_only) {}

void SqlDoor::StartExecutor() {
  sql::SqlOptions options = OptionsOf(plan_, is_read_only_);
  options.shard = shard_;
  if (shard_ != nullptr) {
    executor_.emplace(shard_, &write_lock_, std::move(options));
  } else {
    executor_.emplace(&volume_, &write_lock_, std::move(options));
  }
}

void SqlDoor::Serve(const SqlTurn& turn, const SqlAnswer& answer) {
  if (!executor_) StartExecutor();
  Open& open = sessions_[turn.session];
  if (turn.turn <= open.turn) return;  // it came twice
  const bool is_first = std::exchange(open.turn, turn.turn) == 0;
  if (is_first && turn.turn == 1) {
    auto session = executor_->OpenSession("application");
    if (!session.ok()) return answer(SqlReply{session.status()});
    open.session = *std::move(session);
  }
  if (open.session == nullptr) return answer(SqlReply{absl::UnavailableError("no such session")});
  if (turn.is_last) return HangUp(&open);
  if (turn.request) {
    Begin(turn.session, *turn.request, answer);
  } else {
    answer(SqlReply());
  }
  // A client that is silent for long has gone.
  sim_.loop.After(plan_.silence, process_, [this, id = turn.session, turn = turn.turn] {
    life_.Run([this, id, turn] {
      Open& open = sessions_[id];
      if (open.turn == turn && !open.is_busy) HangUp(&open);
    });
  });
}

void SqlDoor::Begin(SqlSessionId id, const v1::SqlRequest& request, const SqlAnswer& answer) {
  Open& open = sessions_[id];
  const auto begin = [this, id, session = open.session, request, answer] {
    v1::SqlRequest ours = request;
    session->Execute(sql::FromProto(&ours), std::make_shared<Answers>(answer), [this, id] {
      Open& open = sessions_[id];
      open.is_busy = false;
      if (open.next) std::exchange(open.next, nullptr)();
    });
  };
  if (open.is_busy) {
    open.next = begin;
  } else {
    open.is_busy = true;
    begin();
  }
}

void SqlDoor::HangUp(Open* open) {
  if (open->session == nullptr) return;
  const auto session = std::exchange(open->session, nullptr);
  session->Cancel();
  session->Close();
}

}  // namespace sextant::simulation
