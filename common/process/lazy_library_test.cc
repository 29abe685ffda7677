// A lazy library is loaded by its first call, and a missing one is an error.
#include "common/process/lazy_library.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "common/process/libcurl.h"

namespace sextant {
namespace {

bool IsCurlLoaded() { return dlopen("libcurl.so.4", RTLD_NOW | RTLD_NOLOAD) != nullptr; }

TEST(LazyLibraryTest, TheFirstCallLoadsIt) {
  EXPECT_FALSE(IsCurlLoaded());
  EXPECT_STREQ(curl_easy_strerror(CURLE_OK), "No error");
  EXPECT_TRUE(IsCurlLoaded());
}

TEST(LazyLibraryTest, AMissingLibraryIsNamed) {
  EXPECT_THAT(LazyLibrary("libmissing.so.1").Load().ToString(),
              ::testing::HasSubstr("Check that libmissing.so.1 is installed"));
}

}  // namespace
}  // namespace sextant
