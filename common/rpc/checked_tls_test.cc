// Which changed TLS files a node takes, and which it refuses.
#include "common/rpc/checked_tls.h"

#include <filesystem>

#include "common/auth/certificate.h"
#include "common/file/atomic_file.h"
#include "tests/support/status_matchers.h"
#include "tests/support/temporary_folder.h"

namespace sextant::rpc {
namespace {

using ::sextant::testing::StatusIs;
using ::testing::HasSubstr;

class CheckedTlsFilesTest : public ::testing::Test {
 protected:
  CheckedTlsFilesTest() {
    for (const std::string& dir : {dir_, others_}) {
      EXPECT_OK(auth::MakeAuthority(dir));
      EXPECT_OK(auth::MakeCertificate(dir, "node", hosts_));
    }
  }

  CheckedTlsFiles Open(const std::string& host = "0.0.0.0") const {
    return CheckedTlsFiles::Open(files_, host).value();
  }
  static std::string TextOf(const std::string& path) { return file::Read(path).value(); }
  static void Write(const std::string& path, const std::string& text) {
    ASSERT_OK(file::WriteAtomically(path, text));
  }
  void ExpectTaken(CheckedTlsFiles* checked) const {
    const absl::StatusOr<bool> has_changed = checked->Reload();
    ASSERT_OK(has_changed);
    EXPECT_TRUE(*has_changed);
    EXPECT_EQ(TextOf(checked->copies().cert), TextOf(files_.cert));
    EXPECT_EQ(TextOf(checked->copies().key), TextOf(files_.key));
    EXPECT_EQ(TextOf(checked->copies().ca), TextOf(files_.ca));
  }
  static void ExpectRefused(CheckedTlsFiles* checked, const std::string& reason) {
    const TlsFiles copies = checked->copies();
    const std::string before = TextOf(copies.cert) + TextOf(copies.key) + TextOf(copies.ca);
    EXPECT_THAT(checked->Reload().status().ToString(), HasSubstr(reason));
    EXPECT_EQ(TextOf(copies.cert) + TextOf(copies.key) + TextOf(copies.ca), before);
  }

  const testing::TemporaryFolder folder_;
  const std::string dir_ = folder_.path() + "/own", others_ = folder_.path() + "/others";
  const std::vector<std::string> hosts_ = {"10.0.0.1", "fd00::1", "db.example"};
  const TlsFiles files_{
      .cert = dir_ + "/node.pem", .key = dir_ + "/node.pem", .ca = dir_ + "/ca.pem"};
};

TEST_F(CheckedTlsFilesTest, TakesARenewalWithTheSameOrMoreNames) {
  CheckedTlsFiles checked = Open();
  EXPECT_FALSE(checked.Reload().value());
  ASSERT_OK(auth::MakeCertificate(dir_, "node", {"DB.example", "10.0.0.2", "10.0.0.1", "fd00::1"}));
  ExpectTaken(&checked);
  EXPECT_FALSE(checked.Reload().value());
}

TEST_F(CheckedTlsFilesTest, RefusesACertificateThatLacksAName) {
  CheckedTlsFiles checked = Open();
  for (const std::string& dropped : hosts_) {
    std::vector<std::string> rest = hosts_;
    std::erase(rest, dropped);
    ASSERT_OK(auth::MakeCertificate(dir_, "node", rest));
    ExpectRefused(&checked, "is not valid for " + dropped);
  }
}

TEST_F(CheckedTlsFilesTest, ANodeThatListensOnOneAddressNeedsOnlyThatOne) {
  CheckedTlsFiles checked = Open("10.0.0.1");
  ASSERT_OK(auth::MakeCertificate(dir_, "node", {"db.example"}));
  ExpectRefused(&checked, "is not valid for 10.0.0.1");
  ASSERT_OK(auth::MakeCertificate(dir_, "node", {"10.0.0.1"}));
  ExpectTaken(&checked);
}

TEST_F(CheckedTlsFilesTest, RefusesAnExpiredCertificate) {
  CheckedTlsFiles checked = Open();
  ASSERT_OK(auth::MakeCertificate(dir_, "node", hosts_, -absl::Minutes(1)));
  ExpectRefused(&checked, "certificate has expired");
}

TEST_F(CheckedTlsFilesTest, AnExpiredCertificateIsReplacedOnlyByAGoodOne) {
  ASSERT_OK(auth::MakeCertificate(dir_, "node", hosts_, -absl::Minutes(1)));
  CheckedTlsFiles checked = Open();
  Write(files_.cert, TextOf(others_ + "/node.pem"));
  ExpectRefused(&checked, "does not accept");
  ASSERT_OK(auth::MakeCertificate(dir_, "node", hosts_));
  ExpectTaken(&checked);
}

TEST_F(CheckedTlsFilesTest, TakesAnotherAuthorityOnlyTogetherWithItsCertificate) {
  CheckedTlsFiles checked = Open();
  const std::string own = TextOf(files_.cert);
  Write(files_.cert, TextOf(others_ + "/node.pem"));
  ExpectRefused(&checked, "does not accept the certificate in " + files_.cert);
  Write(files_.cert, own);
  Write(files_.ca, TextOf(others_ + "/ca.pem"));
  ExpectRefused(&checked, "does not accept");
  Write(files_.cert, TextOf(others_ + "/node.pem"));
  ExpectTaken(&checked);
}

TEST_F(CheckedTlsFilesTest, TakesAnAuthorityThatIsAddedFirst) {
  CheckedTlsFiles checked = Open();
  Write(files_.ca, TextOf(files_.ca) + TextOf(others_ + "/ca.pem"));
  ExpectTaken(&checked);
  Write(files_.cert, TextOf(others_ + "/node.pem"));
  ExpectTaken(&checked);
}

TEST_F(CheckedTlsFilesTest, RenewsACertificateThatNeverWasOfTheAuthority) {
  Write(files_.cert, TextOf(others_ + "/node.pem"));
  CheckedTlsFiles checked = Open();
  ASSERT_OK(auth::MakeCertificate(others_, "node", hosts_));
  Write(files_.cert, TextOf(others_ + "/node.pem"));
  ExpectTaken(&checked);
}

TEST_F(CheckedTlsFilesTest, RefusesFilesThatAreCutShortMixedOrMissing) {
  CheckedTlsFiles checked = Open();
  const std::string own = TextOf(files_.cert), other = TextOf(others_ + "/node.pem");
  const std::string key_begins = "-----BEGIN PRIVATE KEY";
  const std::string certificate = own.substr(0, own.find(key_begins));
  Write(files_.cert, "");
  ExpectRefused(&checked, "holds no certificate");
  Write(files_.cert, certificate);
  ExpectRefused(&checked, "holds no private key");
  Write(files_.cert, certificate + other.substr(other.find(key_begins)));
  ExpectRefused(&checked, "does not match");
  std::filesystem::remove(files_.cert);
  ExpectRefused(&checked, files_.cert);
  Write(files_.cert, own);
  EXPECT_FALSE(checked.Reload().value());
}

TEST_F(CheckedTlsFilesTest, AnErrorAtTheStartNamesTheFile) {
  Write(files_.ca, "");
  EXPECT_THAT(UseCheckedTls(files_, ""),
              StatusIs(absl::StatusCode::kInvalidArgument, HasSubstr(files_.ca)));
}

}  // namespace
}  // namespace sextant::rpc
