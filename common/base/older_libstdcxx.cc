// What GCC 16's headers ask of libstdc++, and Debian 12's library lacks. With these definitions,
// nothing that is built needs the compiler's library (tests/package/shipped_files_test.py).
#include <cxxabi.h>

#include <exception>
#include <ios>
#include <string>

template void std::string::_M_replace_cold(char*, size_t, const char*, size_t, size_t);

// They are weak, because a program that links the client library may link a newer libstdc++ too.
// A linker takes no object from an archive for weak symbols, so this file shares a unit that every
// program needs.
namespace sextant::internal {

// An exception has met a function that may not throw.
[[gnu::weak]] void CallTerminate(void* exception) noexcept asm("__cxa_call_terminate");
void CallTerminate(void* exception) noexcept {
  if (exception != nullptr) abi::__cxa_begin_catch(exception);
  std::terminate();
}

// <iostream> names this function to ask for a library that initialises the standard streams.
[[gnu::weak]] void InitialiseStreams() asm("_ZSt21ios_base_library_initv");
void InitialiseStreams() {}
[[gnu::init_priority(101)]] const std::ios_base::Init kStreams;

}  // namespace sextant::internal
