# Who may come in, and what they may do.
sextant_core_library(sextant_roles SOURCES login_limits.cc role.cc DEPS sextant_base absl::status absl::strings absl::time)
sextant_library(sextant_access SOURCES authorization.cc certificate.cc secret.cc user_registry.cc
                DEPS sextant_file sextant_roles absl::statusor absl::time OpenSSL::Crypto)
sextant_test(access_test WHOLE SOURCES access_test.cc DEPS sextant_access)
