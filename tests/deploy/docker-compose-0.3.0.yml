# Six storage nodes in three availability zones, a writer, two readers and an edge, on one region network. Works with
# Compose v2 and with docker-compose 1.29.
#
#   docker compose -f deploy/docker-compose.yml build      compiles the one image of all services
#   docker compose -f deploy/docker-compose.yml up -d
#   docker compose -f deploy/docker-compose.yml exec writer sextant sql --endpoints writer:7200
#   docker compose -f deploy/docker-compose.yml exec writer sextant promote reader-1 --endpoints writer:7200
#   deploy/az.sh stop az2      start, kill, pause, unpause, cut, heal: a zone as one, found by its label
#
# Everything speaks TLS. The service `certificates` makes an authority and a certificate for each node when there is none,
# in the volume `tls`. In a container `sextant` uses its node's, which may do everything. Programs log in as users:
#
#   docker compose -f deploy/docker-compose.yml exec writer sextant user add app --role writer --endpoints writer:7200
#   docker compose -f deploy/docker-compose.yml cp writer:/tls/ca.pem .         what they know the servers by
#   mariadb --host 127.0.0.1 --port 7306 --ssl-ca ca.pem --ssl-verify-server-cert --user app --password main
#
# Only the ports of the edge and the compute nodes are published, and to this host alone.
x-storage-node: &storage-node
  image: ${SEXTANT_IMAGE:-sextant:local}
  command:
    - sextant-storage-node
    - --listen=0.0.0.0:7100
    - --metrics-listen=0.0.0.0:7101
    - --data-dir=/data
    # All six in each: a node passes over its own name.
    - --peer=az1-a=az1-a:7100
    - --peer=az1-b=az1-b:7100
    - --peer=az2-a=az2-a:7100
    - --peer=az2-b=az2-b:7100
    - --peer=az3-a=az3-a:7100
    - --peer=az3-b=az3-b:7100
  networks: [region]
  restart: unless-stopped
  stop_grace_period: 15s
  depends_on: &certified {certificates: {condition: service_completed_successfully}}
  healthcheck: &healthcheck
    test: [CMD, sextant, ping, "127.0.0.1:7100"]
    interval: 5s
    timeout: 5s
    retries: 6
    start_period: 10s

# They own nothing durable. Each knows all: a promoted reader writes, and the old writer reads.
x-compute-node: &compute-node
  image: ${SEXTANT_IMAGE:-sextant:local}
  networks: [region]
  restart: unless-stopped
  stop_grace_period: 15s
  depends_on:
    <<: *certified
    az1-a: &begun {condition: service_started}
    az1-b: *begun
    az2-a: *begun
    az2-b: *begun
    az3-a: *begun
    az3-b: *begun
  healthcheck:
    test: [CMD, sextant, ping, "127.0.0.1:7200"]
    interval: 5s
    timeout: 5s
    retries: 6
    start_period: 10s

# The traditional path, for comparison: each a full copy of its own.
#   docker compose -f deploy/docker-compose.yml --profile binlog up -d source replica-1 replica-2
x-binlog-node: &binlog-node
  <<: *compute-node
  profiles: [binlog]
  depends_on: *certified
  command:
    - sextant-compute-node
    - --listen=0.0.0.0:7200
    - --metrics-listen=0.0.0.0:7201
    - --data-dir=/data
    - --semi-sync-acks=1
    - --compute-node=source=source:7200
    - --compute-node=replica-1=replica-1:7200
    - --compute-node=replica-2=replica-2:7200

services:
  certificates:
    image: ${SEXTANT_IMAGE:-sextant:local}
    network_mode: none
    command:
      - sh
      - -c
      - >-
        test -e /tls/replica-2.pem || sextant certificate make az1-a az1-b az2-a az2-b az3-a az3-b
        writer reader-1 reader-2 source replica-1 replica-2 --folder /tls --host localhost,127.0.0.1
        && { test -e /tls/edge.pem || sextant certificate make edge --folder /tls --host localhost,127.0.0.1; }
    volumes: ["tls:/tls"]

  az1-a:
    <<: *storage-node
    labels: {sextant.az: az1}
    environment: {SEXTANT_NODE_NAME: az1-a, SEXTANT_ZONE: az1, SEXTANT_TLS_CA: /tls/ca.pem, SEXTANT_TLS_CERT: /tls/az1-a.pem}
    volumes: ["az1-a:/data", "tls:/tls:ro"]
  az1-b:
    <<: *storage-node
    labels: {sextant.az: az1}
    environment: {SEXTANT_NODE_NAME: az1-b, SEXTANT_ZONE: az1, SEXTANT_TLS_CA: /tls/ca.pem, SEXTANT_TLS_CERT: /tls/az1-b.pem}
    volumes: ["az1-b:/data", "tls:/tls:ro"]
  az2-a:
    <<: *storage-node
    labels: {sextant.az: az2}
    environment: {SEXTANT_NODE_NAME: az2-a, SEXTANT_ZONE: az2, SEXTANT_TLS_CA: /tls/ca.pem, SEXTANT_TLS_CERT: /tls/az2-a.pem}
    volumes: ["az2-a:/data", "tls:/tls:ro"]
  az2-b:
    <<: *storage-node
    labels: {sextant.az: az2}
    environment: {SEXTANT_NODE_NAME: az2-b, SEXTANT_ZONE: az2, SEXTANT_TLS_CA: /tls/ca.pem, SEXTANT_TLS_CERT: /tls/az2-b.pem}
    volumes: ["az2-b:/data", "tls:/tls:ro"]
  az3-a:
    <<: *storage-node
    labels: {sextant.az: az3}
    environment: {SEXTANT_NODE_NAME: az3-a, SEXTANT_ZONE: az3, SEXTANT_TLS_CA: /tls/ca.pem, SEXTANT_TLS_CERT: /tls/az3-a.pem}
    volumes: ["az3-a:/data", "tls:/tls:ro"]
  az3-b:
    <<: *storage-node
    labels: {sextant.az: az3}
    environment: {SEXTANT_NODE_NAME: az3-b, SEXTANT_ZONE: az3, SEXTANT_TLS_CA: /tls/ca.pem, SEXTANT_TLS_CERT: /tls/az3-b.pem}
    volumes: ["az3-b:/data", "tls:/tls:ro"]

  # It needs four of the six to open, and waits for them by itself.
  writer:
    <<: *compute-node
    build:
      context: ..
      dockerfile: deploy/docker/Dockerfile
      network: host
    command: &compute-command
      - sextant-compute-node
      - --listen=0.0.0.0:7200
      - --metrics-listen=0.0.0.0:7201
      - --storage-node=az1-a@az1=az1-a:7100
      - --storage-node=az1-b@az1=az1-b:7100
      - --storage-node=az2-a@az2=az2-a:7100
      - --storage-node=az2-b@az2=az2-b:7100
      - --storage-node=az3-a@az3=az3-a:7100
      - --storage-node=az3-b@az3=az3-b:7100
      - --compute-node=writer=writer:7200
      - --compute-node=reader-1=reader-1:7200
      - --compute-node=reader-2=reader-2:7200
      - --create-volume
    environment: {SEXTANT_NODE_NAME: writer, SEXTANT_ROLE: writer, SEXTANT_NO_FAILOVER: "${SEXTANT_NO_FAILOVER:-false}", SEXTANT_TLS_CA: /tls/ca.pem, SEXTANT_TLS_CERT: /tls/writer.pem}
    volumes: ["tls:/tls:ro"]
    ports:
      - "127.0.0.1:${SEXTANT_PORT:-7200}:7200"
      - "127.0.0.1:${SEXTANT_METRICS_PORT:-7201}:7201"
  reader-1:
    <<: *compute-node
    command: *compute-command
    environment: {SEXTANT_NODE_NAME: reader-1, SEXTANT_ROLE: reader, SEXTANT_NO_FAILOVER: "${SEXTANT_NO_FAILOVER:-false}", SEXTANT_TLS_CA: /tls/ca.pem, SEXTANT_TLS_CERT: /tls/reader-1.pem}
    volumes: ["tls:/tls:ro"]
    ports: ["127.0.0.1:${SEXTANT_READER_1_PORT:-7210}:7200"]
  reader-2:
    <<: *compute-node
    command: *compute-command
    environment: {SEXTANT_NODE_NAME: reader-2, SEXTANT_ROLE: reader, SEXTANT_NO_FAILOVER: "${SEXTANT_NO_FAILOVER:-false}", SEXTANT_TLS_CA: /tls/ca.pem, SEXTANT_TLS_CERT: /tls/reader-2.pem}
    volumes: ["tls:/tls:ro"]
    ports: ["127.0.0.1:${SEXTANT_READER_2_PORT:-7220}:7200"]

  # The one address of applications, whichever node writes. A published port belongs to one container, so the edge is in
  # no zone. Real zones need an edge each, behind a balancer (docs/guides/balancer.md).
  edge:
    <<: *compute-node
    depends_on: {<<: *certified, writer: *begun, reader-1: *begun, reader-2: *begun}
    command:
      - sextant-edge-node
      - --listen=127.0.0.1:7300
      - --metrics-listen=0.0.0.0:7301
      - --mysql-listen=0.0.0.0:3306
      - --http-listen=0.0.0.0:8080
      - --region=local=writer:7200,reader-1:7200,reader-2:7200
    environment: {SEXTANT_NODE_NAME: edge, SEXTANT_FRONTEND_PLAINTEXT: "${SEXTANT_FRONTEND_PLAINTEXT:-}", SEXTANT_TLS_CA: /tls/ca.pem, SEXTANT_TLS_CERT: /tls/edge.pem}
    volumes: ["tls:/tls:ro"]
    ports:
      - "127.0.0.1:${SEXTANT_MYSQL_PORT:-7306}:3306"
      - "127.0.0.1:${SEXTANT_HTTP_PORT:-7380}:8080"
    healthcheck:
      <<: *healthcheck
      test: [CMD, sextant, ping, "127.0.0.1:7300"]

  source:
    <<: *binlog-node
    environment: {SEXTANT_NODE_NAME: source, SEXTANT_ROLE: binlog-source, SEXTANT_TLS_CA: /tls/ca.pem, SEXTANT_TLS_CERT: /tls/source.pem}
    volumes: ["source:/data", "tls:/tls:ro"]
    ports: ["127.0.0.1:${SEXTANT_SOURCE_PORT:-7230}:7200"]
  replica-1:
    <<: *binlog-node
    environment: {SEXTANT_NODE_NAME: replica-1, SEXTANT_ROLE: binlog-replica, SEXTANT_TLS_CA: /tls/ca.pem, SEXTANT_TLS_CERT: /tls/replica-1.pem}
    volumes: ["replica-1:/data", "tls:/tls:ro"]
  replica-2:
    <<: *binlog-node
    environment: {SEXTANT_NODE_NAME: replica-2, SEXTANT_ROLE: binlog-replica, SEXTANT_TLS_CA: /tls/ca.pem, SEXTANT_TLS_CERT: /tls/replica-2.pem}
    volumes: ["replica-2:/data", "tls:/tls:ro"]

networks:
  region: {}

volumes: {tls: {}, source: {}, replica-1: {}, replica-2: {}, az1-a: {}, az1-b: {}, az2-a: {}, az2-b: {}, az3-a: {}, az3-b: {}}
