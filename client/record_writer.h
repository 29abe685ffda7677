// The RecordWriter of a log that was just opened. Internal to client/.
#pragma once

#include <memory>

#include "client/record_logs.h"
#include "client/volume_calls.h"

namespace sextant::client {

std::unique_ptr<RecordWriter> WriteRecords(std::shared_ptr<VolumeCalls> calls, LogFacts opened);

}  // namespace sextant::client
