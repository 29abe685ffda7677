// Manifest: comes back as it was, and never as anything else.
#include "backup/full/manifest.h"

#include <gtest/gtest.h>

#include "tests/support/status_matchers.h"

namespace sextant::backup {
namespace {

using testing::StatusIs;

Manifest SomeManifest() {
  return {.volume = "1c9c2a9c3f7a5be1",
          .begun = absl::FromUnixMicros(1'766'000'000'123'456),
          .database = {4096, 77, Lsn(1234)},
          .chunks = {{"pages-00000001.zst", 1000, 0xfedcba98, 77 * 4096, 17}}};
}

TEST(ManifestTest, ComesBackAsItWas) {
  const Manifest manifest = SomeManifest();
  const auto read = ManifestFromJson(ToJson(manifest));
  ASSERT_OK(read);
  EXPECT_EQ(ToJson(*read), ToJson(manifest));
  EXPECT_EQ(read->begun, manifest.begun);
  EXPECT_EQ(read->database.lsn, Lsn(1234));
  EXPECT_EQ(read->StoredBytes(), 1000u);
}

TEST(ManifestTest, NoticesEveryFlippedDigit) {
  const std::string text = ToJson(SomeManifest());
  for (size_t i = 0; i < text.size(); ++i) {
    if (!isdigit(text[i])) continue;
    std::string damaged = text;
    damaged[i] = text[i] == '9' ? '8' : static_cast<char>(text[i] + 1);
    EXPECT_THAT(ManifestFromJson(damaged), StatusIs(absl::StatusCode::kDataLoss)) << damaged;
  }
  EXPECT_THAT(ManifestFromJson(text.substr(0, text.size() / 2)),
              StatusIs(absl::StatusCode::kDataLoss));
  EXPECT_THAT(ManifestFromJson(""), StatusIs(absl::StatusCode::kDataLoss));
}

}  // namespace
}  // namespace sextant::backup
