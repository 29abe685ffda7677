// SqlStream over the SQL channel (docs/design/formats.md): a socket of its own, which whoever waits
// for an answer reads. It costs a request less than half of what gRPC does. Internal to client/.
#pragma once

#include <memory>
#include <optional>
#include <string>
#include <string_view>

#include "absl/status/statusor.h"
#include "client/sql_stream.h"
#include "common/run/deadline.h"

namespace sextant::client {

// A session whose messages go in frames, and large ones in pieces.
class FrameStream : public SqlStream {
 public:
  absl::Status CheckSize(const v1::SqlRequest& request) const override;
  bool Send(const v1::SqlRequest& request) override;
  bool Receive(v1::SqlResponse* response) override;

 protected:
  using SqlStream::SqlStream;

 private:
  // All return false if the stream is broken, and Break always.
  virtual bool IsOpen() = 0;
  virtual bool Write(const v1::SqlRequest& message) = 0;
  virtual bool Read(v1::SqlResponse* message) = 0;
  virtual bool Break(std::string_view why) = 0;
};

// A session of the node that is called `address` and has its channel at `channel`
// (NodeReport::channel). An error: why the node refuses; nullopt: there is no channel to it, so try
// gRPC.
absl::StatusOr<std::optional<std::unique_ptr<SqlStream>>> OpenChannel(const std::string& address,
                                                                      const std::string& channel,
                                                                      run::Deadline deadline,
                                                                      bool needs_writer = false);

}  // namespace sextant::client
