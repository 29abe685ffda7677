# In build/bin, as the servers: it finds their binaries beside itself.
sextant_binary(sextant-bench-cluster RPC
  SOURCES main.cc bench_cluster.cc lag_benchmarks.cc measured_load.cc read_benchmarks.cc
          recovery_benchmarks.cc write_benchmarks.cc
  DEPS sextant_generators sextant_cluster_client sextant_cluster sextant_client
       sextant_http_client benchmark::benchmark)
