# Settings of an edge: `sextant-edge-node --config FILE`. Keys are the flags of --help without their dashes;
# flags and SEXTANT_* variables come before this file. Fill in what is empty; what is commented out is the default.

node-name:                    # such as edge-eu
mysql-listen: 0.0.0.0:3306
http-listen: 0.0.0.0:8080
listen: 127.0.0.1:7300        # gRPC: health alone
metrics-listen: 0.0.0.0:7301  # http://HOST:PORT/metrics and /status

# Compute nodes of each region, the nearest region first: NAME=HOST:PORT,HOST:PORT.
region:
#  - eu=10.1.0.1:7200,10.1.0.2:7200
#  - us=10.2.0.1:7200

# Routes of users, as `sextant route` writes them (docs/guides/edge.md); without it every route has all regions.
# etcd: [10.1.0.5:2379]

# The edge needs the first two to listen beyond this host (docs/guides/security.md).
# tls-cert: /etc/sextant/edge-eu.pem   # certificate and key
# tls-ca: /etc/sextant/ca.pem
# frontend-tls-cert: /etc/sextant/db.example.com.pem  # for clients, from any authority
# frontend-plaintext: [http]                          # behind a balancer that terminates TLS
# insecure: false                                     # in place of TLS: without users, everybody may do everything

# reads-from: writer          # nearest: readers answer, and may lack the commits of other connections
# order-margin-ms: 2          # a region must be nearer by so much to go before another
# catch-up-ms: 100            # how long a read waits for a region that lacks what its client wrote
# retry-timeout-ms: 10000     # how long a query waits for a node, during a failover
# log-level: info
log-format: json
