// A process that has its own gRPC and protobuf: whoever comes to these functions has mixed up the
// two.
#include <stdlib.h>

#define FOREIGN(name) \
  void name(void) { abort(); }

FOREIGN(grpc_init)
FOREIGN(grpc_channel_create)
FOREIGN(grpc_completion_queue_create_for_next)
FOREIGN(_ZN6google8protobuf8internal13VerifyVersionEiiPKc)
FOREIGN(_ZN6google8protobuf8internal14DestroyMessageEPKv)
FOREIGN(
    _ZNK6google8protobuf11MessageLite17SerializeToStringEPNSt7__cxx1112basic_stringIcSt11char_traitsIcESaIcEEE)
