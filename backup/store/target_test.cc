// Targets and what is sealed in them: whole, in its place, and readable with the right key alone.
#include "backup/store/target.h"

#include <gmock/gmock.h>

#include <filesystem>
#include <fstream>

#include "backup/store/archive.h"
#include "backup/store/patient_target.h"
#include "backup/store/sealer.h"
#include "common/run/outcome.h"
#include "tests/support/status_matchers.h"
#include "tests/support/temporary_folder.h"

namespace sextant::backup {
namespace {

namespace fs = std::filesystem;
using ::testing::HasSubstr;
using testing::StatusIs;

class TargetTest : public ::testing::Test {
 protected:
  std::string WriteKey(const std::string& name, const std::string& key) {
    std::ofstream(folder_.path() + "/" + name) << key;
    return folder_.path() + "/" + name;
  }

  testing::TemporaryFolder folder_;
  const std::string root_ = folder_.path() + "/archive";
};

TEST_F(TargetTest, AFolderHoldsWholeObjects) {
  const auto target = *OpenTarget(root_);
  EXPECT_TRUE(target->List("v/")->empty());
  EXPECT_THAT(target->Get("v/log/a"), StatusIs(absl::StatusCode::kNotFound));
  ASSERT_OK(target->Delete("v/log/a"));
  ASSERT_OK(target->Put("v/log/a", "12345"));
  ASSERT_OK(target->Put("v/log/a", "123"));
  ASSERT_OK(target->Put("w/log/b", ""));
  EXPECT_EQ(*target->Get("v/log/a"), "123");
  const std::vector<StoredObject> expected = {{"v/log/a", 3}};
  EXPECT_EQ(*target->List("v/"), expected);
  EXPECT_EQ(target->List("")->size(), 2u);
  ASSERT_OK(target->Delete("v/log/a"));
  EXPECT_TRUE(target->List("v/")->empty());
  EXPECT_THAT((*OpenTarget(folder_.path() + "/not/there"))->Put("v/log/a", ""),
              StatusIs(absl::StatusCode::kNotFound));
}

TEST_F(TargetTest, OnlyOneCallerCreatesAFolder) {
  const auto store = *OpenTarget(root_);
  EXPECT_THAT(store->ListFolders(), StatusIs(absl::StatusCode::kNotFound));
  ASSERT_OK(store->CreateFolder("a"));
  EXPECT_THAT(store->CreateFolder("a"), StatusIs(absl::StatusCode::kAlreadyExists));
  ASSERT_OK(store->Put("file", ""));
  EXPECT_THAT(*store->ListFolders(), ::testing::ElementsAre("a"));
}

TEST_F(TargetTest, IsNamedInWordsThatCount) {
  for (const char* text :
       {"", "s3://", "s3:///a", "s3://b//c", "s3://b/ä", "gs://b", "ftp://x/y"}) {
    EXPECT_THAT(CheckTarget(text), StatusIs(absl::StatusCode::kInvalidArgument)) << text;
  }
  for (const char* text : {"/mnt/a b", "relative", "s3://bucket", "S3://bucket/a/b/"}) {
    EXPECT_OK(CheckTarget(text)) << text;
  }
}

TEST_F(TargetTest, APatientOneIsLeftWhenItHangs) {
  class Hanging : public Target {
   public:
    absl::Status Put(const std::string&, std::string_view) override {
      asked_.Set(true);
      return answer_.Take();
    }
    absl::StatusOr<std::string> Get(const std::string&) override { return "here"; }
    absl::StatusOr<std::vector<StoredObject>> List(const std::string&) override {
      return std::vector<StoredObject>();
    }
    absl::Status Delete(const std::string&) override { return absl::OkStatus(); }
    std::string PathOf(const std::string& name) const override { return name; }
    std::string ScratchPath(const std::string& name) const override { return name; }
    run::Outcome<bool> asked_;
    run::Outcome<absl::Status> answer_;
  };
  const auto hanging = std::make_shared<Hanging>();
  PatientTarget target(hanging, [&] {
    hanging->asked_.Take();
    return absl::CancelledError("enough");
  });
  EXPECT_EQ(*target.Get("a"), "here");
  EXPECT_THAT(target.Put("a", "b"), StatusIs(absl::StatusCode::kCancelled));
  hanging->answer_.Set(absl::OkStatus());
}

TEST_F(TargetTest, WhatIsSealedOpensInItsPlaceAlone) {
  const std::string key = WriteKey("key", std::string(64, 'a') + "\n");
  for (const std::string& file : {std::string(), key}) {
    const Sealer sealer = *Sealer::Make(file);
    const std::string text(100'000, 'x');
    const std::string sealed = sealer.Seal("here", text);
    EXPECT_LT(sealed.size(), 1000u);
    EXPECT_EQ(*sealer.Open("here", sealed), text);
    EXPECT_THAT(sealer.Open("there", sealed), StatusIs(absl::StatusCode::kDataLoss));
    for (size_t i = 0; i < sealed.size(); ++i) {
      std::string damaged = sealed;
      damaged[i] = static_cast<char>(damaged[i] ^ 1);
      EXPECT_FALSE(sealer.Open("here", damaged).ok()) << i;
      EXPECT_FALSE(sealer.Open("here", sealed.substr(0, i)).ok()) << i;
    }
  }
}

TEST_F(TargetTest, AWrongKeyIsCalledSo) {
  const Sealer plain = *Sealer::Make("");
  const Sealer one = *Sealer::Make(WriteKey("one", std::string(64, 'a')));
  const Sealer other = *Sealer::Make(WriteKey("other", std::string(64, 'b')));
  const Sealer same = *Sealer::Make(WriteKey("same", std::string(64, 'a') + "\r\n"));
  const std::string sealed = one.Seal("n", "text");
  EXPECT_OK(same.Open("n", sealed));
  EXPECT_THAT(other.Open("n", sealed),
              StatusIs(absl::StatusCode::kFailedPrecondition, HasSubstr("a different key")));
  EXPECT_THAT(plain.Open("n", sealed),
              StatusIs(absl::StatusCode::kFailedPrecondition, HasSubstr("--key-file")));
  EXPECT_THAT(one.Open("n", plain.Seal("n", "text")),
              StatusIs(absl::StatusCode::kFailedPrecondition, HasSubstr("not encrypted")));
  EXPECT_THAT(Sealer::Make(WriteKey("short", "secret\n")),
              StatusIs(absl::StatusCode::kInvalidArgument, HasSubstr("openssl rand")));
  EXPECT_THAT(Sealer::Make(folder_.path() + "/none"), StatusIs(absl::StatusCode::kNotFound));
}

TEST_F(TargetTest, AnArchiveIsOfOneVolume) {
  const auto open = [&](uint64_t volume) {
    return *Archive::Open(*OpenTarget(root_), *Sealer::Make(""), VolumeId(volume));
  };
  const SnapshotId id{Lsn(10), VolumeEpoch(1), 0, 0};
  const std::string name = FolderOf(id) + kIndex;
  ASSERT_OK(open(1)->Put(name, "index"));
  EXPECT_EQ(open(1)->catalog().snapshots.size(), 1u);
  EXPECT_EQ(open(2)->catalog().snapshots.size(), 0u);
  EXPECT_EQ(*open(1)->Get(name), "index");
  EXPECT_THAT(open(2)->Get(name), StatusIs(absl::StatusCode::kDataLoss, HasSubstr("missing")));
  EXPECT_EQ(*ListVolumes(OpenTarget(root_)->get()), std::vector<VolumeId>{VolumeId(1)});
  fs::resize_file(root_ + "/" + FormatVolumeId(VolumeId(1)) + "/" + name, 7);
  EXPECT_THAT(open(1)->Get(name), StatusIs(absl::StatusCode::kDataLoss, HasSubstr(name)));
}

}  // namespace
}  // namespace sextant::backup
