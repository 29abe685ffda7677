// StorageCalls: makes the calls to storage nodes that Opening and Writer ask for, and gives each
// answer back to the state machine in a step.
//
// Thread-safety: it has no state of its own. Start is called without the volume's mutex.
#pragma once

#include <string>

#include "compute-node/volume/storage_streams.h"
#include "compute-node/volume/writer_state.h"

namespace sextant::compute {

class StorageCalls {
 public:
  StorageCalls(WriterState* state, StorageStreams* streams) : state_(*state), streams_(*streams) {}

  void Start(const Opening::Duty& duty);
  // The epochs to raise and the segments to create and drop; batches and probes use the streams.
  void Start(const WriterOutput& output);

 private:
  void Call(const Opening::AskNode& ask);
  void Call(const Opening::CreateSegment& create);
  void Call(const Opening::CreateCopy& copy);
  void Call(const Opening::RaiseEpoch& raise);
  void Call(const Opening::ReadLog& read);
  void Call(const Opening::SendBatch& send);
  void Call(const WriterOutput::RaiseEpoch& raise);
  void Call(const WriterOutput::CreateSegment& create);
  void Call(const WriterOutput::DropSegment& drop);

  // Null: the flags name no such node.
  StoragePeer* PeerNamed(const std::string& name) const;
  bool IsOfFormerMember(MemberAddress member, const std::string& node) const;  // with the mutex
  // Calls `input(opening, now)` in a step, unless the opening is over.
  template <typename Input>
  void AnswerOpening(const Input& input);

  WriterState& state_;
  StorageStreams& streams_;
};

}  // namespace sextant::compute
