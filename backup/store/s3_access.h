// Where an S3 service is and who calls it, from the variables that other S3 tools read.
//
// Credentials come from the environment or from a file that it names. No other file is read, and no
// metadata service is asked.
#pragma once

#include <string>
#include <string_view>

#include "absl/status/statusor.h"

namespace sextant::backup {

struct S3Credentials {
  std::string key_id;
  std::string secret;
  std::string session_token = {};  // empty: none
};

struct S3Access {
  S3Credentials credentials;
  // If not empty, the credentials are those of `profile` in this file.
  std::string credentials_file = {};
  std::string profile = {};
  std::string region;
  std::string endpoint = {};   // "http://127.0.0.1:4568"; empty: Amazon's
  std::string ca_bundle = {};  // a PEM file of further authorities; empty: none
};

// INVALID_ARGUMENT names the variable that is missing, or says what is wrong with the file.
absl::StatusOr<S3Access> S3AccessFromEnvironment();

// Reads the file again at each call, so that temporary credentials can be replaced before they
// expire. UNAVAILABLE: it cannot be read or lacks the profile, perhaps while it is being rewritten.
absl::StatusOr<S3Credentials> CurrentCredentials(const S3Access& access);

// Ends in a slash.
std::string BucketUrl(const S3Access& access, std::string_view bucket);

}  // namespace sextant::backup
