// The stored records, PostgreSQL's messages and files, and tar archives.
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <map>
#include <string>

#include "absl/strings/escaping.h"
#include "absl/strings/str_format.h"
#include "common/base/format.h"
#include "postgres/core/catalog.h"
#include "postgres/core/restore_target.h"
#include "postgres/core/settings.h"
#include "postgres/core/tar_reader.h"
#include "postgres/core/wal.h"

namespace sextant::postgres {
namespace {

TEST(PostgresWal, AChunkKeepsItsZerosWithoutStoringThem) {
  const WalChunk chunk{2, 300, absl::FromUnixMicros(5),
                       std::string("a\0b", 3) + std::string(97, 0)};
  const std::string record = EncodeChunk(chunk);
  EXPECT_EQ(absl::BytesToHexString(record), "02ac020564610062");
  EXPECT_EQ(DecodeChunk(record)->bytes, chunk.bytes);
  EXPECT_EQ(DecodeChunk(record)->end(), 400);
  EXPECT_EQ(DecodeChunk(EncodeChunk({.bytes = std::string(9, 0)}))->bytes, std::string(9, 0));
  EXPECT_FALSE(DecodeChunk(record.substr(0, 3)).ok());
}

TEST(PostgresWal, ReadsAndWritesHistoryFiles) {
  const auto history = ParseHistory(5, "1\t0/3000100\tno target\n\n# note\n3\t1/0\tbefore 2026\n");
  ASSERT_TRUE(history.ok());
  EXPECT_EQ(*history, (History{{1, 0, 0x3000100}, {3, 0x3000100, 1ULL << 32}, {5, 1ULL << 32}}));
  EXPECT_EQ(*ParseHistory(5, HistoryFile(*history)), *history);
  EXPECT_EQ(SegmentFileName(*history, 0x2FFFFFF, 16 << 20), "000000010000000000000002");
  EXPECT_EQ(SegmentFileName(*history, 0x3000000, 16 << 20), "000000030000000000000003");
  EXPECT_EQ(SegmentFileName(*history, 0x100200000, 1 << 20), "000000050000000100000002");
  for (const char* file : {"1\n", "x\t0/1\n", "1\t0-1\n", "5\t0/1\n", "1\t0/9\n3\t0/8\n2\t0/9\n"}) {
    EXPECT_FALSE(ParseHistory(5, file).ok()) << file;
  }
}

TEST(PostgresWal, AHistoryLacksTheTimelinesThatARecoveryDidNotReach) {
  EXPECT_EQ(ParseHistory(3, "1\t0/9\n2\t0/8\n").value(), (History{{1, 0, 8}, {3, 8}}));
  EXPECT_EQ(ParseHistory(6, "1\t0/2\n2\t0/6\n3\t0/8\n4\t0/4\n5\t0/5\n").value(),
            (History{{1, 0, 2}, {2, 2, 4}, {5, 4, 5}, {6, 5}}));
}

TEST(PostgresWal, RefusesShortAndUnknownMessages) {
  EXPECT_TRUE(ParseSenderMessage(1, "k" + std::string(16, 0) + "\1")->wants_reply);
  for (const char* message : {"", "k", "w1234", "x234567890123456789012345678"}) {
    EXPECT_FALSE(ParseSenderMessage(1, message).ok()) << message;
  }
}

TEST(PostgresWal, ParsesTheNamesThatARestoreCommandGets) {
  EXPECT_EQ(ParseWalFileName("000000050000000100000002", 1 << 20).value().segment, 0x100200000);
  EXPECT_EQ(ParseWalFileName("0000000A.history", 1 << 20).value().timeline, 10);
  for (const char* name :
       {"", "0000000A", "00000001000000010000000x", "../../../../../../etc/ab"}) {
    EXPECT_FALSE(ParseWalFileName(name, 1 << 20).has_value()) << name;
  }
}

TEST(PostgresCatalog, IsDecodedOnlyWhenWholeAndOfAKnownVersion) {
  const Generation first{
      7, 15, 64, {{2, {1, 9}}}, {{4, 2, 10, 11, 12, absl::FromUnixMicros(13), 14, "s"}}};
  ServerCatalog catalog{{first}, "id", 3, 0, 5};
  // As release 0.4.0 stores it.
  EXPECT_EQ(
      *DecodeCatalog(absl::HexStringToBytes("01070f400305026964010201090104020a0b0c0d0e0173")),
      catalog);
  EXPECT_EQ(absl::BytesToHexString(EncodeCatalog(catalog)),
            "02070f400305026964010201090104020a0b0c0d0e0173000000");
  EXPECT_EQ(*DecodeCatalog(EncodeCatalog(catalog)), catalog);
  catalog.current().backups[0].is_checked = true;
  BeginGeneration({8, 17, 64}, 20, &catalog);
  catalog.fenced_timeline = 1;
  const std::string record = EncodeCatalog(catalog);
  EXPECT_EQ(*DecodeCatalog(record), catalog);
  for (size_t size = 0; size < record.size(); ++size) {
    EXPECT_FALSE(DecodeCatalog(record.substr(0, size)).ok()) << size;
  }
  EXPECT_TRUE(absl::IsUnimplemented(DecodeCatalog("\3" + record.substr(1)).status()));
}

TEST(PostgresCatalog, AFenceFitsIntoTheNameOfACursor) {
  const RestoreFence fence = ParseFenceName(FenceName({"restore-1", 3, {2, 99}})).value();
  EXPECT_EQ(FenceName(fence), "restore-1/3/2/99");
  EXPECT_FALSE(ParseFenceName("billing").has_value());
}

TEST(PostgresRestoreTarget, TakesWhatPostgresPrints) {
  const absl::Time now = absl::FromUnixSeconds(1'795'000'000);  // 2026-11-18 11:06:40
  const auto time = [now](const char* text) {
    return UtcText(ParseAsOf(text, now).value_or(RestoreTarget()).time.value_or(now), 6);
  };
  for (const char* text : {"2026-11-17 12:06:00+01", "2026-11-17 16:36:00.0+05:30", "-1d40s",
                           "2026-11-17T11:06:00Z", "2026-11-17 11:06 UTC", "-24h40s"}) {
    EXPECT_EQ(time(text), "2026-11-17T11:06:00.000000Z") << text;
  }
  EXPECT_EQ(time("-1d"), "2026-11-17T11:06:40.000000Z");
  EXPECT_EQ(ParseAsOf("1/A0", now)->lsn, 0x1000000A0);
  for (const char* text : {"", "17", "-", "--1d", "-d", "2026-11-17 11:06", "2027-01-01 00:00Z"}) {
    EXPECT_FALSE(ParseAsOf(text, now).ok()) << text;
  }
}

TEST(PostgresRestoreTarget, OnlyATimeMustEndAtACommit) {
  const RestoreTarget time{.time = kPostgresEpoch};
  EXPECT_TRUE(time.MayEndAfter({.kind = WalRecord::kCommit}));
  EXPECT_FALSE(time.MayEndAfter(WalRecord()));
  EXPECT_TRUE(RestoreTarget{.lsn = 8}.MayEndAfter(WalRecord()));
  EXPECT_TRUE(RestoreTarget().MayEndAfter(WalRecord()));
}

TEST(PostgresSettings, ARestoreReplacesThoseOfTheLastOne) {
  const std::string first = AutoSettings("work_mem = '1MB'\nsynchronous_commit='off'", {"a", "s"});
  EXPECT_EQ(AutoSettings(first, {"b", "s"}),
            "work_mem = '1MB'\nsextant.restore_id = 'b'\nsynchronous_standby_names = 's'\n"
            "synchronous_commit = 'on'\ninclude_if_exists 'sextant_recovery/recovery.conf'\n");
  EXPECT_EQ(MainSettings("port = 1\n Data_Directory='/old'\n"), "port = 1\n");
}

std::string TarEntry(const std::string& name, char type, const std::string& content = "") {
  std::string header(512, '\0');
  header.replace(0, name.size(), name);
  header.replace(124, 11, absl::StrFormat("%011o", content.size()));
  header.replace(148, 8, 8, ' ');
  header[156] = type;
  int sum = 0;
  for (const char byte : header) sum += static_cast<unsigned char>(byte);
  header.replace(148, 7, absl::StrFormat("%07o", sum));
  return header + content + std::string((512 - content.size() % 512) % 512, '\0');
}

struct Extracted final : TarReader::Sink {
  absl::Status AddFolder(const std::string& path) override { return AddFile(path + "/"); }
  absl::Status AddFile(const std::string& path) override {
    last = &entries[path];
    return absl::OkStatus();
  }
  absl::Status AppendToFile(std::string_view bytes) override {
    *last += bytes;
    return absl::OkStatus();
  }
  std::map<std::string, std::string> entries;
  std::string* last = nullptr;
};

TEST(TarReader, TakesChunksOfAnySize) {
  const std::string large(1024, 'x');
  const std::string tar = TarEntry("./base/", '5') + TarEntry("base/1", '0', "one") +
                          TarEntry("empty", '0') + TarEntry("large", '0', large) +
                          std::string(512, '\0');
  for (const size_t step : {1, 511, 512, 513, 9999}) {
    Extracted sink;
    TarReader reader(&sink);
    for (size_t at = 0; at < tar.size(); at += step) {
      EXPECT_FALSE(reader.Finish().ok());
      ASSERT_TRUE(reader.Read(tar.substr(at, step)).ok());
    }
    EXPECT_TRUE(reader.Finish().ok());
    EXPECT_EQ(sink.entries,
              (std::map<std::string, std::string>{
                  {"base/", ""}, {"base/1", "one"}, {"empty", ""}, {"large", large}}));
  }
}

TEST(TarReader, RefusesLinksDamageAndPathsOutsideTheFolder) {
  for (const std::string& entry :
       {TarEntry("/a", '0'), TarEntry("a/../../b", '0'), TarEntry("..", '5'), TarEntry(".", '0'),
        TarEntry("a", '1'), TarEntry("a", '2'), "b" + TarEntry("a", '0').substr(1)}) {
    Extracted sink;
    EXPECT_TRUE(absl::IsDataLoss(TarReader(&sink).Read(entry))) << entry.c_str();
    EXPECT_THAT(sink.entries, testing::IsEmpty());
  }
}

}  // namespace
}  // namespace sextant::postgres
