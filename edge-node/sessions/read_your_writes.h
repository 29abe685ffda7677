// Which earlier writes a read is sure to see at an edge.
#pragma once

namespace sextant::edge {

// Where the reads of a login go that has neither a target nor a route of its own.
enum class ReadsFrom {
  kWriter,   // only the writer is sure to have every acknowledged commit
  kNearest,  // a copy in the nearest region of the default route
};

// The writes that a read over HTTP sees if it may go to a copy. An HTTP client opens a session for
// each request, so the edge must be told which sessions belong together.
enum class ReadYourWrites {
  kAddress,  // those that its user made from its address, through this edge
  kUser,     // those that its user made through this edge
  kAll,      // all: it goes to the writer
};

struct ReadOptions {
  ReadsFrom from = ReadsFrom::kWriter;
  ReadYourWrites over_http = ReadYourWrites::kAddress;
};

}  // namespace sextant::edge
