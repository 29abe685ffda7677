// Bugs that a sanitizer must report, with the options and suppressions that the tests have.
//
// Each runs in a child whose end nobody looks at, as a server in a fault scenario does.
#include <sys/wait.h>
#include <unistd.h>

#include <limits>
#include <memory>
#include <string_view>
#include <thread>

namespace {

int Race() {
  int count = 0;
  std::thread other([&count] { ++count; });
  ++count;
  other.join();
  return count;
}

int UseAfterFree() {
  auto owner = std::make_unique<int>(1);
  const volatile int* const value = owner.get();
  owner.reset();
  return *value;
}

int Overflow() {
  const volatile int largest = std::numeric_limits<int>::max();
  return largest + 1;
}

}  // namespace

int main(int argc, char** argv) {
  const std::string_view bug = argc == 2 ? argv[1] : "";
  if (fork() != 0) return wait(nullptr) < 0 ? 1 : 0;
  if (bug == "race") return Race();
  return bug == "use-after-free" ? UseAfterFree() : Overflow();
}
