// See redo_wire.h.
#include "common/rpc/redo_wire.h"

#include <utility>

#include "common/base/status.h"
#include "common/rpc/storage_wire.h"

namespace sextant::rpc {

using protocol::DurableStep;
using protocol::FollowDurable;
using protocol::FollowHello;
using protocol::FollowMessage;
using protocol::FollowProgress;
using protocol::FollowStart;
using protocol::VolumeShape;

namespace {

void ToProto(const DurableStep& step, v1::DurableStep* out) {
  out->set_vdl(step.vdl.value());
  out->set_time_us(step.time_us);
  out->set_is_upper_bound(step.is_upper_bound);
  out->set_durable_after_us(step.durable_after_us);
}
DurableStep FromProto(const v1::DurableStep& in) {
  return {Lsn(in.vdl()), in.time_us(), in.is_upper_bound(), in.durable_after_us()};
}

}  // namespace

void ToProto(const FollowHello& hello, v1::FollowHello* out) {
  out->set_node(hello.node);
  out->set_volume(hello.volume.value());
  out->set_epoch(hello.epoch.value());
  out->set_after(hello.after.value());
  out->set_lowest_read_point(hello.lowest_read_point.value());
}

absl::StatusOr<FollowHello> FromProto(const v1::FollowHello& in) {
  if (in.node().empty()) return absl::InvalidArgumentError("a reader must send its name");
  return FollowHello{.node = in.node(),
                     .volume = VolumeId(in.volume()),
                     .epoch = VolumeEpoch(in.epoch()),
                     .after = Lsn(in.after()),
                     .lowest_read_point = Lsn(in.lowest_read_point())};
}

void ToProto(const FollowProgress& progress, v1::FollowProgress* out) {
  out->set_lowest_read_point(progress.lowest_read_point.value());
  out->set_published(progress.published.value());
  out->set_hot_pages_serial(progress.hot_pages.serial);
  out->set_hot_pages_part(progress.hot_pages.part);
  for (const Lsn point : progress.renewed) out->add_renewed(point.value());
}

FollowProgress FromProto(const v1::FollowProgress& in) {
  FollowProgress progress{.lowest_read_point = Lsn(in.lowest_read_point()),
                          .published = Lsn(in.published()),
                          .hot_pages = {in.hot_pages_serial(), in.hot_pages_part()}};
  for (const uint64_t point : in.renewed()) progress.renewed.emplace_back(point);
  return progress;
}

void ToProto(FollowMessage message, v1::FollowResponse* out) {
  if (message.start) {
    v1::FollowStart* start = out->mutable_start();
    start->set_epoch(message.start->epoch.value());
    start->set_is_jump(message.start->is_jump);
    start->set_after(message.start->after.value());
    for (const Lsn tail : message.start->tails) start->add_tails(tail.value());
    for (const DurableStep& step : message.start->history) ToProto(step, start->add_history());
  }
  if (message.shape) {
    ToProto(message.shape->descriptor, out->mutable_shape()->mutable_descriptor_());
    for (const volume::Membership& membership : message.shape->memberships) {
      ToProto(membership, out->mutable_shape()->add_memberships());
    }
  }
  out->set_mtrs(std::move(message.mtrs));
  if (message.hot_pages) {
    v1::HotPages* list = out->mutable_hot_pages();
    list->set_serial(message.hot_pages->serial);
    list->set_next_part(message.hot_pages->next_part);
    list->set_parts(message.hot_pages->parts);
    for (const PageNo page : message.hot_pages->pages) list->add_pages(page.value());
  }
  if (message.durable) {
    v1::FollowDurable* durable = out->mutable_durable();
    durable->set_vdl(message.durable->vdl.value());
    durable->set_floor(message.durable->floor.value());
    durable->set_sent_at_us(message.durable->sent_at_us);
    durable->set_age_us(message.durable->age_us);
    if (message.durable->complete_us) durable->set_complete_us(*message.durable->complete_us);
    for (const DurableStep& step : message.durable->steps) ToProto(step, durable->add_steps());
  }
}

absl::StatusOr<FollowMessage> FromProto(v1::FollowResponse in) {
  FollowMessage message;
  if (in.has_start()) {
    message.start = FollowStart{.epoch = VolumeEpoch(in.start().epoch()),
                                .is_jump = in.start().is_jump(),
                                .after = Lsn(in.start().after())};
    for (const uint64_t tail : in.start().tails()) message.start->tails.push_back(Lsn(tail));
    for (const v1::DurableStep& step : in.start().history()) {
      message.start->history.push_back(FromProto(step));
    }
  }
  if (in.has_shape()) {
    VolumeShape& shape = message.shape.emplace();
    ASSIGN_OR_RETURN(shape.descriptor, FromProto(in.shape().descriptor_()));
    for (const v1::Membership& membership : in.shape().memberships()) {
      ASSIGN_OR_RETURN(volume::Membership members, FromProto(membership));
      shape.memberships.push_back(std::move(members));
    }
  }
  message.mtrs = std::move(*in.mutable_mtrs());
  if (const v1::HotPages& list = in.hot_pages(); in.has_hot_pages()) {
    message.hot_pages = {list.serial(), list.next_part(), list.parts()};
    for (const uint64_t page : list.pages()) message.hot_pages->pages.emplace_back(page);
  }
  if (in.has_durable()) {
    FollowDurable& durable = message.durable.emplace();
    durable.vdl = Lsn(in.durable().vdl());
    durable.floor = Lsn(in.durable().floor());
    durable.sent_at_us = in.durable().sent_at_us();
    durable.age_us = in.durable().age_us();
    if (in.durable().has_complete_us()) durable.complete_us = in.durable().complete_us();
    for (const v1::DurableStep& step : in.durable().steps()) {
      durable.steps.push_back(FromProto(step));
    }
  }
  return message;
}

void ToProto(const protocol::VolumeClaim& claim, v1::VolumeClaim* out) {
  ToProto(claim.descriptor, out->mutable_descriptor_());
  out->set_epoch(claim.epoch.value());
  out->set_writer(claim.writer.value());
  ToProto(claim.truncations, out->mutable_truncations());
  out->set_vdl(claim.vdl.value());
  for (const Lsn tail : claim.tails) out->add_tails(tail.value());
}

absl::StatusOr<protocol::VolumeClaim> FromProto(const v1::VolumeClaim& in) {
  protocol::VolumeClaim claim{
      .epoch = VolumeEpoch(in.epoch()), .writer = WriterId(in.writer()), .vdl = Lsn(in.vdl())};
  ASSIGN_OR_RETURN(claim.descriptor, FromProto(in.descriptor_()));
  ASSIGN_OR_RETURN(claim.truncations, FromProto(in.truncations()));
  for (const uint64_t tail : in.tails()) claim.tails.push_back(Lsn(tail));
  if (claim.tails.size() == claim.descriptor.geometry.pg_count) return claim;
  return absl::InvalidArgumentError("a claim does not name the last LSN of every group");
}

}  // namespace sextant::rpc
