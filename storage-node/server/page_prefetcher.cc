// See page_prefetcher.h.
#include "storage-node/server/page_prefetcher.h"

#include <memory>
#include <system_error>
#include <utility>

#include "common/base/status.h"
#include "common/rpc/clock.h"

namespace sextant::storage {
namespace {

// The size is left out, because any size of reply serves.
bool AsksForSamePages(const protocol::CopyPagesRequest& a, const protocol::CopyPagesRequest& b) {
  return a.segment == b.segment && a.epoch == b.epoch && a.from == b.from &&
         a.changed_after == b.changed_after;
}

}  // namespace

PagePrefetcher::~PagePrefetcher() {
  Abandon();
  for (Call& call : abandoned_) call.thread.join();
}

absl::StatusOr<protocol::CopyPagesReply> PagePrefetcher::Fetch(
    const std::string& peer, const protocol::CopyPagesRequest& request) {
  if (ahead_.empty() || peer != peer_ || !AsksForSamePages(ahead_.front().request, request)) {
    Abandon();
    peer_ = peer;
    window_ = {};
    RETURN_IF_ERROR(Begin(request));
  }
  ahead_.front().thread.join();
  absl::StatusOr<protocol::CopyPagesReply> reply = std::move(ahead_.front().reply);
  const absl::Duration took = ahead_.front().took;
  ahead_.pop_front();
  peers_.EndCall(peer, reply.status());
  if (!reply.ok() || reply->is_last || reply->next <= request.from) {
    Abandon();
    return reply;
  }
  window_.Answered(reply->next - request.from, took);
  protocol::CopyPagesRequest next = request;
  next.from = reply->next;
  AskAhead(next);
  return reply;
}

void PagePrefetcher::AskAhead(protocol::CopyPagesRequest next) {
  if (!ahead_.empty() && !AsksForSamePages(ahead_.front().request, next)) Abandon();
  while (ahead_.size() < window_.requests()) {
    if (!ahead_.empty()) next.from = ahead_.back().request.from + window_.span();
    if (!Begin(next).ok()) return;
  }
}

absl::Status PagePrefetcher::Begin(const protocol::CopyPagesRequest& request) {
  ASSIGN_OR_RETURN(const std::shared_ptr<PeerNode> node, peers_.BeginCall(peer_));
  Call& call = ahead_.emplace_back();
  call.request = request;
  try {
    call.thread = run::Thread("copy-pages", [node, &call] {
      const Instant start = rpc::SteadyNow();
      call.reply = node->CopyPages(call.request);
      call.took = rpc::SteadyNow() - start;
      call.is_over = true;
    });
  } catch (const std::system_error& error) {
    ahead_.pop_back();
    return absl::ResourceExhaustedError(error.what());
  }
  return absl::OkStatus();
}

void PagePrefetcher::Forget(SegmentId segment) {
  if (ahead_.empty() || ahead_.front().request.segment == segment) Abandon();
}

void PagePrefetcher::Abandon() {
  abandoned_.splice(abandoned_.end(), ahead_);
  for (auto call = abandoned_.begin(); call != abandoned_.end();) {
    const bool is_over = call->is_over;
    if (is_over) call->thread.join();
    call = is_over ? abandoned_.erase(call) : std::next(call);
  }
}

}  // namespace sextant::storage
