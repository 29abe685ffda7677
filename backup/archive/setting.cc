// See setting.h.
#include "backup/archive/setting.h"

#include <algorithm>
#include <utility>

#include "backup/archive/terms.h"
#include "common/base/coding.h"
#include "common/base/status.h"
#include "common/base/text.h"
#include "common/page/scratch.h"
#include "common/volume/setting_owner.h"

namespace sextant::backup {
namespace {

constexpr uint64_t kLockByte = 1 << 30;
constexpr std::string_view kMagic = "sextant archive setting\n";
constexpr uint64_t kFormat = 1;
// It follows the fields that bc3070b reads, where that release leaves zeros.
constexpr uint64_t kExtension = 1;
constexpr size_t kMostCopyIds = 18;
constexpr size_t kLeastTimelines = 4;
constexpr size_t kMostTimelines = 127;  // the count takes one byte

bool GetText(std::string_view* in, std::string* text) {
  std::string_view bytes;
  if (!GetSized(in, &bytes)) return false;
  *text = std::string(bytes);
  return true;
}

struct PageContent {
  std::optional<ArchiveSetting> setting, terms;
  Lineage lineage;
};

// Zeros or the end of the page mean that there is none.
bool GetShardMark(std::string_view page, ArchiveSetting* setting) {
  uint64_t number = 0, first = 0, split_after = 0;
  if (!GetVarint(&page, &number) || number == 0) return true;
  if (!GetFixed64(&page, &first) || !GetVarint(&page, &split_after)) return false;
  setting->shard = {static_cast<uint32_t>(number), VolumeId(first), Lsn(split_after)};
  return true;
}

std::string EncodeShardMark(const std::optional<ShardMark>& mark) {
  std::string bytes;
  if (!mark.has_value()) return bytes;
  PutVarint(&bytes, mark->number);
  PutFixed64(&bytes, mark->first.value());
  PutVarint(&bytes, mark->split_after.value());
  return bytes;
}

bool GetExtension(std::string_view page, ArchiveSetting* setting, Lineage* lineage) {
  uint64_t extension = 0, take_over_in = 0, copied_at = 0, count = 0;
  if (!GetVarint(&page, &extension) || extension != kExtension) return true;
  if (!GetFixed64(&page, &setting->request) || !GetVarint(&page, &take_over_in) ||
      !GetFixed64(&page, &lineage->place) || !GetVarint(&page, &copied_at) ||
      !GetVarint(&page, &count)) {
    return false;
  }
  setting->take_over_in = VolumeEpoch(take_over_in);
  lineage->copied_at = VolumeEpoch(copied_at);
  for (; count > 0; --count) {
    if (!GetFixed32(&page, &lineage->copy_ids.emplace_back())) return false;
  }
  if (!GetVarint(&page, &count)) return false;
  for (uint64_t timeline = 0; count > 0; --count) {
    if (!GetFixed64(&page, &timeline)) return false;
    lineage->timelines.push_back(TimelineId::FromValue(timeline));
  }
  return GetShardMark(page, setting);
}

absl::StatusOr<PageContent> DecodePage(VolumeId volume, std::string_view page) {
  if (page::IsBlank(page)) return PageContent();
  const absl::Status unknown = absl::DataLossError(
      "the volume's archive settings page is invalid: run `sextant backup start` or `stop` to "
      "rewrite it");
  if (page.substr(0, kMagic.size()) != kMagic) return unknown;
  page.remove_prefix(kMagic.size());
  uint64_t format = 0, of = 0, keep = 0;
  if (!GetVarint(&page, &format)) return unknown;
  if (format != kFormat) {
    return absl::UnimplementedError("the volume's archive was set up by a later release");
  }
  ArchiveSetting setting;
  PageContent content;
  if (!GetFixed64(&page, &of) || !GetVarint(&page, &keep) || !GetText(&page, &setting.to) ||
      !GetText(&page, &setting.key_file) || !GetExtension(page, &setting, &content.lineage)) {
    return unknown;
  }
  setting.is_suspended = of == ~volume.value();
  if (!volume::OwnsSetting(volume, VolumeId(of)) && !setting.is_suspended) return PageContent();
  setting.keep = absl::Seconds(static_cast<int64_t>(keep));
  if (keep != 0) {
    content.terms = {.keep = setting.keep, .key_file = setting.key_file, .is_suspended = true};
  }
  if (!setting.to.empty()) content.setting = std::move(setting);
  return content;
}

bool IsNewCopy(const Lineage& lineage, uint64_t member) {
  return member != 0 && std::ranges::count(lineage.copy_ids, static_cast<uint32_t>(member)) == 0;
}

}  // namespace

void Lineage::AcceptCopies(const std::vector<uint64_t>& members) {
  if (CountNewCopies(members) == 0) return;
  for (const uint64_t member : members) {
    if (member == 0) continue;
    std::erase(copy_ids, static_cast<uint32_t>(member));
    copy_ids.push_back(static_cast<uint32_t>(member));
  }
  while (copy_ids.size() > kMostCopyIds) copy_ids.erase(copy_ids.begin());
}

size_t Lineage::CountNewCopies(const std::vector<uint64_t>& members) const {
  return static_cast<size_t>(
      std::ranges::count_if(members, [this](uint64_t each) { return IsNewCopy(*this, each); }));
}

PageNo SettingPage(uint32_t page_bytes) { return PageNo(kLockByte / page_bytes); }

bool HoldsSetting(std::string_view page) { return page.starts_with(kMagic); }

bool IsFreeForSetting(std::string_view page) {
  return HoldsSetting(page) || page::IsBlankOrScratch(page);
}

absl::StatusOr<std::string> EncodeSetting(VolumeId volume,
                                          const std::optional<ArchiveSetting>& setting,
                                          uint32_t page_bytes, const Lineage& lineage) {
  if (!setting && lineage == Lineage()) return std::string(page_bytes, '\0');
  const ArchiveSetting stored = setting.value_or(ArchiveSetting{.is_suspended = true});
  std::string page(kMagic);
  PutVarint(&page, kFormat);
  // Every release ignores the setting of another volume.
  PutFixed64(&page, stored.is_suspended ? ~volume.value() : volume.value());
  PutVarint(&page, static_cast<uint64_t>(absl::ToInt64Seconds(stored.keep)));
  PutSized(&page, stored.to);
  PutSized(&page, stored.key_file);
  PutVarint(&page, kExtension);
  PutFixed64(&page, stored.request);
  PutVarint(&page, stored.take_over_in.value());
  PutFixed64(&page, lineage.place);
  PutVarint(&page, lineage.copied_at.value());
  PutVarint(&page, lineage.copy_ids.size());
  for (const uint32_t id : lineage.copy_ids) PutFixed32(&page, id);
  const std::string mark = EncodeShardMark(stored.shard);
  const size_t used = page.size() + mark.size();
  const size_t room = used < page_bytes ? (page_bytes - used - 1) / 8 : 0;
  if (room < kLeastTimelines) {
    return absl::InvalidArgumentError(
        Text("the names of the target and the key file are too long for a page of ", page_bytes,
             " bytes"));
  }
  const size_t count = std::min({lineage.timelines.size(), room, kMostTimelines});
  PutVarint(&page, count);
  for (size_t i = lineage.timelines.size() - count; i < lineage.timelines.size(); ++i) {
    PutFixed64(&page, lineage.timelines[i].value());
  }
  page += mark;
  page.resize(page_bytes);
  return page;
}

absl::StatusOr<std::optional<ArchiveSetting>> DecodeSetting(VolumeId volume,
                                                            std::string_view page) {
  ASSIGN_OR_RETURN(PageContent content, DecodePage(volume, page));
  return std::move(content.setting);
}

std::optional<ArchiveSetting> DecodeTerms(VolumeId volume, std::string_view page) {
  return DecodePage(volume, page).value_or(PageContent()).terms;
}

Lineage DecodeLineage(VolumeId volume, std::string_view page) {
  return DecodePage(volume, page).value_or(PageContent()).lineage;
}

}  // namespace sextant::backup
