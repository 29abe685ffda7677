// LazyLibrary: a shared library that is loaded at its first use, and not at every start.
#pragma once

#include <dlfcn.h>

#include <atomic>

#include "absl/status/status.h"
#include "common/base/check.h"
#include "common/base/text.h"

namespace sextant {

class LazyLibrary {
 public:
  explicit constexpr LazyLibrary(const char* file) : file_(file) {}

  // Callers begin with this, because a call into a library that cannot be loaded ends the process.
  absl::Status Load() {
    if (handle_ != nullptr) return absl::OkStatus();
    void* const handle = dlopen(file_, RTLD_NOW);
    if (handle == nullptr) {
      return absl::FailedPreconditionError(
          Text("cannot load a library: ", dlerror(), ". Check that ", file_, " is installed"));
    }
    handle_ = handle;
    return absl::OkStatus();
  }

  void* Find(const char* function) {
    const absl::Status loaded = Load();
    SEXTANT_CHECK(loaded.ok()) << loaded;
    void* const address = dlsym(handle_, function);
    SEXTANT_CHECK(address != nullptr) << file_ << " has no function " << function;
    return address;
  }

 private:
  const char* const file_;
  std::atomic<void*> handle_ = nullptr;
};

// It converts to a pointer to the function, and so it is called like the function itself.
template <typename Function>
class LazyFunction {
 public:
  constexpr LazyFunction(LazyLibrary& library, const char* name) : library_(library), name_(name) {}

  operator Function*() {
    if (address_ == nullptr) address_ = reinterpret_cast<Function*>(library_.Find(name_));
    return address_;
  }

 private:
  LazyLibrary& library_;
  const char* const name_;
  std::atomic<Function*> address_ = nullptr;
};

}  // namespace sextant

// Hides the library's own declaration from the code in the enclosing namespace.
#define SEXTANT_LAZY_FUNCTION(library, name) \
  inline constinit ::sextant::LazyFunction<decltype(::name)> name { library, #name }
