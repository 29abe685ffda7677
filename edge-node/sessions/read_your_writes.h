// Which earlier writes a read over HTTP is sure to see at an edge.
//
// An HTTP client opens a session for each request, so the edge must be told which sessions belong
// together.
#pragma once

namespace sextant::edge {

enum class ReadYourWrites {
  kAddress,  // those that its user made from its address, through this edge
  kUser,     // those that its user made through this edge
  kAll,      // all: it goes to the writer
};

}  // namespace sextant::edge
