// A program that was written against the installed headers of release 0.6.0. It names what they add
// to those of 0.5.0, and must go on compiling and linking. It is never run. Do not adapt it.
#include <string>

#include "client/change_stream.h"

class PositionListener : public sextant::client::ChangeListener {
 public:
  absl::Status OnPositionText(const std::string& position) override {
    return ChangeListener::OnPositionText(position);
  }
};

int main() { return 0; }
