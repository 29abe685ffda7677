// Draws a ClusterStatus for people: three zones side by side, the volume, the writer. Pure.
#pragma once

#include <string>

#include "client/admin/cluster_status.h"
#include "status/edge_view.h"

namespace sextant::cli {

struct DrawStyle {
  bool color = false;  // ANSI colours
  bool utf8 = false;   // box-drawing characters; otherwise + - |
  int width = 80;      // columns; zones stand under one another where three do not fit
};
// What fits standard output: colours on a terminal without NO_COLOR, UTF-8 by the locale's
// variables.
DrawStyle StyleOfStdout();

std::string DrawCluster(const admin::ClusterStatus& cluster, const DrawStyle& style);
std::string DrawEdge(const EdgeView& edge, const DrawStyle& style);

}  // namespace sextant::cli
