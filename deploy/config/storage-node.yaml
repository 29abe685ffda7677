# Settings of a storage node: `sextant-storage-node --config FILE`. Keys are the flags of --help without their dashes;
# flags and SEXTANT_* variables come before this file. Fill in what is empty; what is commented out is the default.

node-name:                    # such as az1-a; stable: the data directory remembers it
zone:                         # such as az1
data-dir: /var/lib/sextant/storage-node
listen: 0.0.0.0:7100          # gRPC; for nodes alone
metrics-listen: 0.0.0.0:7101  # http://HOST:PORT/metrics

# The node needs these to listen beyond this host (docs/guides/security.md).
# tls-cert: /etc/sextant/az1-a.pem   # certificate and key
# tls-ca: /etc/sextant/ca.pem
# insecure: false                    # in place of them: whoever reaches the port may do everything

# Whom to ask for log records that are missing here: all six storage nodes, NAME=HOST:PORT. The node's own name is
# passed over, so that the list is the same everywhere.
peer:
#  - az1-a=az1-a:7100
#  - az1-b=az1-b:7100
#  - az2-a=az2-a:7100
#  - az2-b=az2-b:7100
#  - az3-a=az3-a:7100
#  - az3-b=az3-b:7100

# disk-reserve: 64MiB         # refuses writes when less than this would stay free
# block-cache: 64MiB
# collect-log: 8MiB           # collects a segment's log when that gives back so much
# upkeep-rate: 0              # a fixed limit for collection, per second; with 0 it follows the load
# max-wal: 256MiB             # bounds the write-ahead log, and with it the time to open
# journal-size: 4GiB          # holds the uncollected log; 0 writes every commit to RocksDB
# log-level: info             # trace, debug, info, warn, error, off
log-format: json
