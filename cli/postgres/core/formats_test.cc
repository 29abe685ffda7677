// The stored records, PostgreSQL's messages and files, and tar archives.
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <map>
#include <string>

#include "absl/strings/escaping.h"
#include "absl/strings/str_format.h"
#include "cli/postgres/core/catalog.h"
#include "cli/postgres/core/settings.h"
#include "cli/postgres/core/tar_reader.h"
#include "cli/postgres/core/wal.h"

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
  for (const char* file : {"1\n", "x\t0/1\n", "1\t0-1\n", "5\t0/1\n", "1\t0/9\n2\t0/8\n"}) {
    EXPECT_FALSE(ParseHistory(5, file).ok()) << file;
  }
}

TEST(PostgresWal, RefusesShortAndUnknownMessages) {
  EXPECT_TRUE(ParseSenderMessage(1, "k" + std::string(16, 0) + "\1")->wants_reply);
  for (const char* message : {"", "k", "w1234", "x234567890123456789012345678"}) {
    EXPECT_FALSE(ParseSenderMessage(1, message).ok()) << message;
  }
}

TEST(PostgresCatalog, IsDecodedOnlyWhenWholeAndOfAKnownVersion) {
  const Catalog catalog{7,  15,
                        64, "id",
                        3,  {{2, {1, 9}}},
                        5,  {{4, 2, 10, 11, 12, absl::FromUnixMicros(13), 14, "s"}}};
  const std::string record = EncodeCatalog(catalog);
  EXPECT_EQ(absl::BytesToHexString(record), "01070f400305026964010201090104020a0b0c0d0e0173");
  EXPECT_EQ(*DecodeCatalog(record), catalog);
  for (size_t size = 0; size < record.size(); ++size) {
    EXPECT_FALSE(DecodeCatalog(record.substr(0, size)).ok()) << size;
  }
  EXPECT_TRUE(absl::IsUnimplemented(DecodeCatalog("\2" + record.substr(1)).status()));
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
