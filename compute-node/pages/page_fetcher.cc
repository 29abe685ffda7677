// See page_fetcher.h.
#include "compute-node/pages/page_fetcher.h"

#include <algorithm>
#include <utility>

#include "common/base/text.h"
#include "common/rpc/clock.h"

namespace sextant::compute {
namespace {

constexpr size_t kBulkPages = 16;

// A scan has several fetches in flight, which delay each other. Hedging those doubles the work.
SegmentChoice::Options ForBulk(SegmentChoice::Options options) {
  options.min_hedge = options.max_hedge;
  return options;
}

absl::Status CheckReply(const PageFetch& fetch, const protocol::ReadPagesReply& reply,
                        const std::string& node) {
  if (reply.pages.size() != fetch.request.pages.size()) {
    return absl::DataLossError(Text("storage node ", node, " answered ", reply.pages.size(),
                                    " pages for ", fetch.request.pages.size()));
  }
  for (const page::PageImage& image : reply.pages) {
    if (image.bytes.size() != fetch.page_bytes || image.lsn > fetch.request.read_point) {
      return absl::DataLossError(Text("storage node ", node, " answered a page of ",
                                      image.bytes.size(), " bytes at lsn ", image.lsn,
                                      " for read point ", fetch.request.read_point));
    }
  }
  return absl::OkStatus();
}

}  // namespace

// Kept alive by its requests and timers; `mutex_` is held over neither.
class PageFetcher::Run : public std::enable_shared_from_this<Run> {
 public:
  Run(PageFetcher* owner, PageFetch fetch, Done<protocol::ReadPagesReply> done)
      : owner_(*owner),
        fetch_(std::move(fetch)),
        choice_(fetch_.request.pages.size() >= kBulkPages ? owner->bulk_choice_ : owner->choice_),
        done_(std::move(done)),
        began_at_(rpc::SteadyNow()),
        attempt_timeout_(owner->options_.attempt_timeout) {}

  void StartRound() {
    auto [members, asks_two] = owner_.Rank(choice_, fetch_.complete());
    {
      std::lock_guard lock(mutex_);
      members_ = std::move(members);
      next_ = 0;
      answers_ = {};
    }
    if (!AskNext(/*is_hedge=*/false)) return EndRound();
    if (asks_two) AskNext(/*is_hedge=*/true);
  }

 private:
  // What the members of this round said.
  struct Answers {
    int damaged = 0;
    int out_of_range = 0;
    int late = 0;
    int other = 0;
    absl::Status last;
  };

  // False when nobody is left to ask in this round.
  bool AskNext(bool is_hedge) {
    NodeIndex node;
    absl::Duration timeout;
    {
      std::lock_guard lock(mutex_);
      if (is_done_ || next_ >= members_.size()) return is_done_;
      node = members_[next_++];
      timeout = attempt_timeout_;
      ++in_flight_;
    }
    owner_.requests_.fetch_add(1, std::memory_order_relaxed);
    if (is_hedge) owner_.hedges_.fetch_add(1, std::memory_order_relaxed);
    const Instant sent = rpc::SteadyNow();
    ArmHedge(node, sent);
    owner_.peer(node).ReadPages(fetch_.request, std::min(timeout, fetch_.deadline - sent),
                                [self = shared_from_this(), node, sent,
                                 is_hedge](absl::StatusOr<protocol::ReadPagesReply> reply) {
                                  self->Answered(node, sent, is_hedge, std::move(reply));
                                });
    return true;
  }

  void ArmHedge(NodeIndex node, Instant sent) {
    const auto timer = owner_.timers_->After(owner_.HedgeDelay(choice_, node),
                                             [weak = weak_from_this(), node, sent] {
                                               const auto self = weak.lock();
                                               if (!self || !self->IsUnderWay()) return;
                                               {
                                                 std::lock_guard lock(self->owner_.mutex_);
                                                 self->choice_.Late(node, rpc::SteadyNow() - sent);
                                               }
                                               self->AskNext(/*is_hedge=*/true);
                                             });
    run::TimerQueue::Id old = 0;
    {
      std::lock_guard lock(mutex_);
      old = std::exchange(hedge_timer_, timer);
    }
    if (old != 0) owner_.timers_->Cancel(old);
  }

  bool IsUnderWay() {
    std::lock_guard lock(mutex_);
    return !is_done_;
  }

  void Answered(NodeIndex node, Instant sent, bool is_hedge,
                absl::StatusOr<protocol::ReadPagesReply> reply) {
    const Instant now = rpc::SteadyNow();
    if (reply.ok()) {
      absl::Status checked = CheckReply(fetch_, *reply, owner_.peer(node).node());
      if (!checked.ok()) reply = std::move(checked);
    }
    {
      std::lock_guard lock(owner_.mutex_);
      if (reply.ok()) {
        choice_.Answered(node, now - sent);
      } else {
        choice_.Failed(node, now);
      }
    }
    const bool is_final =
        reply.ok() || reply.status().code() == absl::StatusCode::kFailedPrecondition;
    bool is_round_over = false;
    {
      std::lock_guard lock(mutex_);
      --in_flight_;
      if (is_done_) return;
      if (!is_final) Note(reply.status());
      is_round_over = in_flight_ == 0 && next_ >= members_.size();
    }
    if (is_final) {
      if (is_hedge && reply.ok()) owner_.hedge_wins_.fetch_add(1, std::memory_order_relaxed);
      if (reply.ok()) owner_.pages_.fetch_add(reply->pages.size(), std::memory_order_relaxed);
      return Finish(std::move(reply));
    }
    owner_.retries_.fetch_add(1, std::memory_order_relaxed);
    if (!AskNext(/*is_hedge=*/false) && is_round_over) EndRound();
  }

  void Note(const absl::Status& error) {
    answers_.last = error;
    switch (error.code()) {
      case absl::StatusCode::kDataLoss:
        ++answers_.damaged;
        break;
      case absl::StatusCode::kOutOfRange:
        ++answers_.out_of_range;
        break;
      case absl::StatusCode::kDeadlineExceeded:
        ++answers_.late;
        break;
      default:
        ++answers_.other;
    }
  }

  // Everybody was asked in vain: once more after a pause, or give up.
  void EndRound() {
    Answers answers;
    {
      std::lock_guard lock(mutex_);
      answers = answers_;
      attempt_timeout_ *= 2;  // in the next round
    }
    const bool is_hopeless =
        answers.damaged > 0 && answers.out_of_range + answers.late + answers.other == 0;
    if (is_hopeless) return Finish(answers.last);
    if (rpc::SteadyNow() + owner_.options_.round_pause >= fetch_.deadline) {
      const bool are_all_behind =
          answers.out_of_range > 0 && answers.damaged + answers.other + answers.late == 0;
      return Finish(are_all_behind ? answers.last : TooLate(answers));
    }
    owner_.timers_->After(owner_.options_.round_pause,
                          [self = shared_from_this()] { self->StartRound(); });
  }

  absl::Status TooLate(const Answers& answers) const {
    const auto code =
        answers.late > 0 ? absl::StatusCode::kDeadlineExceeded : absl::StatusCode::kUnavailable;
    const absl::Duration waited =
        absl::Trunc(rpc::SteadyNow() - began_at_, absl::Milliseconds(100));
    return absl::Status(
        code,
        Text("waited ", absl::FormatDuration(waited), " for page ", fetch_.request.pages.front(),
             " from the storage nodes of protection group ", fetch_.request.segment.pg, ": ",
             answers.last.ok() ? "no reachable node is known to have a complete segment"
                               : View(answers.last.message())));
  }

  void Finish(absl::StatusOr<protocol::ReadPagesReply> reply) {
    run::TimerQueue::Id timer = 0;
    {
      std::lock_guard lock(mutex_);
      if (std::exchange(is_done_, true)) return;
      timer = std::exchange(hedge_timer_, 0);
    }
    if (timer != 0) owner_.timers_->Cancel(timer);
    done_(std::move(reply));
    done_ = nullptr;
  }

  PageFetcher& owner_;
  const PageFetch fetch_;
  SegmentChoice& choice_;  // guarded by the owner's mutex
  Done<protocol::ReadPagesReply> done_;
  const Instant began_at_;
  std::mutex mutex_;  // of what follows
  absl::Duration attempt_timeout_;
  std::vector<NodeIndex> members_;
  size_t next_ = 0;
  int in_flight_ = 0;
  bool is_done_ = false;
  Answers answers_;
  run::TimerQueue::Id hedge_timer_ = 0;
};

PageFetcher::PageFetcher(std::vector<StoragePeer*> peers, run::TimerQueue* timers, Options options,
                         uint64_t seed)
    : timers_(timers),
      options_(options),
      peers_(std::move(peers)),
      choice_(peers_.size(), options.choice),
      bulk_choice_(peers_.size(), ForBulk(options.choice)),
      prng_(seed) {}

void PageFetcher::AddPeer(StoragePeer* peer) {
  std::lock_guard lock(mutex_);
  peers_.push_back(peer);
  choice_.AddNode();
  bulk_choice_.AddNode();
}

StoragePeer& PageFetcher::peer(NodeIndex node) const {
  std::lock_guard lock(mutex_);
  return *peers_[node.value()];
}

void PageFetcher::Fetch(PageFetch fetch, Done<protocol::ReadPagesReply> done) {
  fetches_.fetch_add(1, std::memory_order_relaxed);
  std::make_shared<Run>(this, std::move(fetch), std::move(done))->StartRound();
}

SegmentChoice::Ranking PageFetcher::Rank(const SegmentChoice& choice,
                                         std::vector<NodeIndex> complete) {
  std::lock_guard lock(mutex_);
  return choice.Rank(std::move(complete), rpc::SteadyNow(), &prng_);
}

absl::Duration PageFetcher::HedgeDelay(const SegmentChoice& choice, NodeIndex node) const {
  std::lock_guard lock(mutex_);
  return choice.HedgeDelay(node);
}

PageFetcherCounters PageFetcher::counters() const {
  return {fetches_, requests_, hedges_, hedge_wins_, retries_, pages_};
}

absl::Duration PageFetcher::MeanLatency(NodeIndex node) const {
  std::lock_guard lock(mutex_);
  return choice_.MeanLatency(node);
}

}  // namespace sextant::compute
