// Whether a directory is the original or a copy.
//
// A copy has the same content as the original, but another inode and birth time. A renamed
// directory keeps both. So does a clone of the whole file system, which is therefore not detected.
#pragma once

#include <cstdint>
#include <optional>
#include <string>

namespace sextant::file {

// A hash of inode and birth time, never 0. nullopt: errno says why there is none.
std::optional<uint64_t> IdentityOfDirectory(const std::string& path);

// 0 for the original, else the identity of this copy. The first call makes the directory the
// original by storing its identity in the file ORIGIN.
uint64_t CopyIdOfDirectory(const std::string& path);

// For a directory that is known to be a copy, but may come from a release that stored no ORIGIN.
// False: the file could not be written.
bool MarkDirectoryAsCopy(const std::string& path);

}  // namespace sextant::file
