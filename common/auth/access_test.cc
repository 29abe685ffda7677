// Roles, secrets, and who is let in.
#include <gtest/gtest.h>
#include <openssl/evp.h>

#include "common/auth/authorization.h"
#include "common/auth/role.h"
#include "common/auth/secret.h"
#include "common/auth/user_registry.h"

namespace sextant::auth {
namespace {

std::string Hash(const EVP_MD* kind, const std::string& text) {
  std::string digest(static_cast<size_t>(EVP_MD_get_size(kind)), '\0');
  EVP_Digest(text.data(), text.size(), reinterpret_cast<unsigned char*>(digest.data()), nullptr,
             kind, nullptr);
  return digest;
}

std::string Xor(std::string one, const std::string& other) {
  for (size_t i = 0; i < one.size(); ++i) one[i] = static_cast<char>(one[i] ^ other[i]);
  return one;
}

// What clients of MySQL do.
std::string NativeReply(const std::string& password, const std::string& scramble) {
  const std::string first = Hash(EVP_sha1(), password);
  return Xor(first, Hash(EVP_sha1(), scramble + Hash(EVP_sha1(), first)));
}
std::string Sha2Reply(const std::string& password, const std::string& scramble) {
  const std::string first = Hash(EVP_sha256(), password);
  return Xor(first, Hash(EVP_sha256(), Hash(EVP_sha256(), first) + scramble));
}

const std::string kScramble = "abcdefghij0123456789";

class UserRegistryTest : public ::testing::Test {
 protected:
  static User Make(const std::string& name, Role role, const std::string& secret) {
    return {.name = name, .role = role, .secret = HashSecret(secret)};
  }
  Instant now_ = Instant::FromNanos(0);
  absl::Time wall_time_ = absl::UnixEpoch();
  UserRegistry book_{/*needs_login=*/false, [this] { return now_; }, [this] { return wall_time_; }};
};

TEST(RoleTest, EachMayDoWhatThoseBeforeItMay) {
  EXPECT_TRUE(CheckMay(Role::kReader, Permission::kReadRows).ok());
  EXPECT_TRUE(absl::IsPermissionDenied(CheckMay(Role::kReader, Permission::kWriteRows)));
  EXPECT_TRUE(CheckMay(Role::kWriter, Permission::kWriteRows).ok());
  EXPECT_TRUE(absl::IsPermissionDenied(CheckMay(Role::kWriter, Permission::kManageUsers)));
  for (const Permission permission :
       {Permission::kSeeStatus, Permission::kReadRows, Permission::kWriteRows, Permission::kUseLog,
        Permission::kManageUsers, Permission::kControlCluster}) {
    EXPECT_TRUE(CheckMay(Role::kAdmin, permission).ok());
  }
  EXPECT_EQ(RoleNamed("Writer"), Role::kWriter);
  EXPECT_EQ(RoleNamed("root"), std::nullopt);
}

TEST(SecretTest, AreLongAndNeverTheSame) {
  EXPECT_EQ(NewSecret().size(), 43u);
  EXPECT_NE(NewSecret(), NewSecret());
}

TEST(UserNameTest, IsTheSameInAnyCase) {
  EXPECT_EQ(*CheckUserName("Ada.Web-1@shop"), "ada.web-1@shop");
  for (const char* name :
       {"", "a:b", "a b", "a'b", "\xc3\xa9", "123456789012345678901234567890123"}) {
    EXPECT_TRUE(absl::IsInvalidArgument(CheckUserName(name).status())) << name;
  }
}

TEST_F(UserRegistryTest, LetsNobodyInBeforeItKnowsWhoThereIs) {
  EXPECT_TRUE(book_.IsLoginRequired());
  EXPECT_TRUE(absl::IsUnavailable(book_.WithoutLogin().status()));
  EXPECT_TRUE(absl::IsUnavailable(book_.WithToken("x").status()));
}

TEST_F(UserRegistryTest, WithoutUsersEverybodyMayDoEverything) {
  book_.SetUsers({});
  EXPECT_FALSE(book_.IsLoginRequired());
  EXPECT_EQ(book_.WithoutLogin()->role, Role::kAdmin);
  EXPECT_EQ(book_.WithPassword("ada", "any")->role, Role::kAdmin);

  UserRegistry strict(/*needs_login=*/true, [this] { return now_; });
  strict.SetUsers({});
  EXPECT_TRUE(strict.IsLoginRequired());
  EXPECT_TRUE(absl::IsUnauthenticated(strict.WithoutLogin().status()));
}

TEST_F(UserRegistryTest, EveryWayToLogInTakesTheSecretAndNothingElse) {
  const std::string secret = NewSecret();
  book_.SetUsers({Make("ada", Role::kWriter, secret), Make("bob", Role::kReader, NewSecret())});
  EXPECT_TRUE(absl::IsUnauthenticated(book_.WithoutLogin().status()));
  EXPECT_EQ(book_.WithPassword("ADA", secret)->role, Role::kWriter);
  EXPECT_EQ(book_.WithToken(secret)->user, "ada");
  EXPECT_EQ(book_.WithNativePassword("ada", kScramble, NativeReply(secret, kScramble))->user,
            "ada");
  EXPECT_EQ(book_.WithSha2Password("ada", kScramble, Sha2Reply(secret, kScramble))->user, "ada");

  const SecretHashes hashes = HashSecret(secret);
  for (const absl::Status& refused :
       {book_.WithPassword("bob", secret).status(), book_.WithPassword("", secret).status(),
        book_.WithPassword("eve", secret).status(), book_.WithPassword("ada", "").status(),
        book_.WithPassword("ada", hashes.sha256).status(), book_.WithToken("").status(),
        book_.WithNativePassword("ada", kScramble, "").status(),
        book_.WithNativePassword("ada", kScramble, hashes.sha1).status(),
        book_.WithNativePassword("bob", kScramble, NativeReply(secret, kScramble)).status(),
        book_.WithSha2Password("ada", "another", Sha2Reply(secret, kScramble)).status()}) {
    EXPECT_EQ(refused, absl::UnauthenticatedError("wrong user or password"));
  }
}

TEST_F(UserRegistryTest, TakesAnAuthorizationHeader) {
  book_.SetUsers({});
  EXPECT_TRUE(LogInByHeader(&book_, "Bearer ").ok()) << "an empty token is no login";
  book_.SetUsers({Make("ada", Role::kWriter, "one")});
  EXPECT_EQ(LogInByHeader(&book_, *HeaderOf("ada:one\n"))->user, "ada");
  EXPECT_EQ(LogInByHeader(&book_, *HeaderOf("one"))->user, "ada");
  EXPECT_EQ(LogInByHeader(&book_, "bearer  one ")->user, "ada");
  for (const char* header : {"", "Bearer", "Bearer two", "Basic", "Basic !", "Basic YWRh", "one"}) {
    EXPECT_TRUE(absl::IsUnauthenticated(LogInByHeader(&book_, header).status())) << header;
  }
  for (const char* login : {"", " ", "ada:one\nbob:two", "ada one"}) {
    EXPECT_TRUE(absl::IsInvalidArgument(HeaderOf(login).status())) << login;
  }
}

TEST_F(UserRegistryTest, ALoginEndsWhenItsUserChanges) {
  const User ada = Make("ada", Role::kWriter, "one");
  EXPECT_TRUE(book_.SetUsers({}));
  const Login anybody = *book_.WithoutLogin();
  EXPECT_TRUE(book_.SetUsers({ada}));
  EXPECT_FALSE(book_.SetUsers({ada}));
  EXPECT_TRUE(absl::IsUnauthenticated(book_.Check(anybody)));
  const Login login = *book_.WithToken("one");
  EXPECT_TRUE(book_.Check(login).ok());
  book_.SetUsers({Make("ada", Role::kReader, "one")});
  EXPECT_TRUE(absl::IsUnauthenticated(book_.Check(login)));
  book_.SetUsers({Make("ada", Role::kWriter, "two")});
  EXPECT_TRUE(absl::IsUnauthenticated(book_.Check(login)));
  book_.SetUsers({Make("bob", Role::kWriter, "one")});
  EXPECT_TRUE(absl::IsUnauthenticated(book_.Check(login)));
  EXPECT_TRUE(book_.Check({.is_by_certificate = true}).ok());
}

TEST_F(UserRegistryTest, ALoginEndsWhenItExpiresOrGetsAnotherTarget) {
  User ann = Make("ann", Role::kReader, "secret");
  ann.limits = {.expires = wall_time_ + absl::Hours(1), .target = Target::kReplica};
  book_.SetUsers({ann});
  const Login login = book_.WithToken("secret").value();
  EXPECT_EQ(login.target, Target::kReplica);
  EXPECT_FALSE(book_.TakeExpiries());
  EXPECT_TRUE(book_.Check(login).ok());

  wall_time_ = ann.limits.expires;
  EXPECT_TRUE(book_.TakeExpiries());
  EXPECT_FALSE(book_.TakeExpiries());
  EXPECT_TRUE(absl::IsUnauthenticated(book_.Check(login)));
  EXPECT_TRUE(absl::IsUnauthenticated(book_.WithPassword("ann", "secret").status()));
  EXPECT_EQ(book_.WithPassword("ann", "guess").status().message(), "wrong user or password");

  ann.limits = {};
  book_.SetUsers({ann});
  EXPECT_TRUE(book_.WithToken("secret").ok());
  EXPECT_TRUE(absl::IsUnauthenticated(book_.Check(login)));
}

TEST_F(UserRegistryTest, WrongLoginsAreLimitedAndRightOnesAreNot) {
  book_.SetUsers({Make("ada", Role::kWriter, "one")});
  for (int i = 0; i < 20; ++i) EXPECT_TRUE(absl::IsUnauthenticated(book_.WithToken("x").status()));
  EXPECT_TRUE(absl::IsResourceExhausted(book_.WithToken("x").status()));
  EXPECT_TRUE(book_.WithToken("one").ok());
  now_ = now_ + absl::Seconds(3);
  EXPECT_TRUE(absl::IsUnauthenticated(book_.WithToken("x").status()));
}

}  // namespace
}  // namespace sextant::auth
