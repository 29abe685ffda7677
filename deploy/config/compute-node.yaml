# Settings of a compute node: `sextant-compute-node --config FILE`. Keys are the flags of --help without their dashes;
# flags and SEXTANT_* variables come before this file. Fill in what is empty; what is commented out is the default.

node-name:                    # such as writer or reader-1
role: writer                  # or reader
listen: 0.0.0.0:7200          # gRPC: SQL, the log service, status
metrics-listen: 0.0.0.0:7201  # http://HOST:PORT/metrics
# http-listen: 0.0.0.0:7202   # the console, and libSQL's and PlanetScale's clients; off by default
# mysql-listen: 0.0.0.0:7203  # MySQL's clients; off by default

# The node needs these to listen beyond this host (docs/guides/security.md).
# tls-cert: /etc/sextant/writer.pem   # certificate and key
# tls-ca: /etc/sextant/ca.pem
# insecure: false                     # in place of them: whoever reaches the port may read all data
# require-login: false

# The six storage nodes, two in each of three zones: NAME@ZONE=HOST:PORT.
storage-node:
#  - az1-a@az1=az1-a:7100
#  - az1-b@az1=az1-b:7100
#  - az2-a@az2=az2-a:7100
#  - az2-b@az2=az2-b:7100
#  - az3-a@az3=az3-a:7100
#  - az3-b@az3=az3-b:7100

# Other storage nodes, which can replace one of the six, in the same form.
# spare-node: [az1-c@az1=az1-c:7100]

# All compute nodes, where there are readers: NAME=HOST:PORT.
compute-node:
#  - writer=writer:7200
#  - reader-1=reader-1:7200

# For the first start alone: makes the volume. Without it, storage nodes that hold none are an error.
# create-volume: true
# page-size: 4096             # this and the next are fixed once the volume is made
# segment-size: 10GiB
# protection-groups: 1        # how it begins; it grows as pages are written past its end
# max-volume-bytes: 64TiB     # and no further than this

# failover-after-ms: 2000     # as a reader: takes the writer's place when nobody has heard from it for so long
# failover-priority: 1        # 0 to 15, the lowest goes first
# no-failover: false

# page-cache: 256MiB
# page-file: 0                # local disk space for pages that the cache evicts
# commit-timeout-ms: 10000    # where the client names no time
# log-level: info
log-format: json
