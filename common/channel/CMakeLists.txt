# sextant_frames: bytes to frames, pure. sextant_channel: sockets and the thread that reads them.
sextant_core_library(sextant_frames SOURCES calls.cc frames.cc DEPS sextant_base absl::str_format)
sextant_library(sextant_channel SOURCES call_sender.cc connection.cc loop.cc peer_certificate.cc shared_port.cc sockets.cc tls_end.cc wire.cc
                DEPS sextant_frames sextant_run OpenSSL::SSL OpenSSL::Crypto)

# sextant_append_frames: the payloads of the append channel.
sextant_core_library(sextant_append_frames SOURCES append_frames.cc DEPS sextant_base)
sextant_test(append_frames_test WHOLE SOURCES append_frames_test.cc DEPS sextant_append_frames sextant_testing)
