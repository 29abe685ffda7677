# One database in three regions, eu, us and ap, each 80 ms from the others; an edge for clients in us; and an etcd with
# their routes. For trying regions on one machine: 27 containers, about 2 GB of memory. Works with Compose v2 and with
# docker-compose 1.29.
#
#   export COMPOSE_FILE=deploy/docker-compose.regions.yml COMPOSE_PROJECT_NAME=regions
#   docker compose build                                          or `make image`, then `docker compose build etcd`
#   docker compose up -d
#   docker compose exec eu-sql sextant region list --endpoints 127.0.0.1:7200
#   mysql -h 127.0.0.1 -P 3307                                    through the edge: reads in us, writes in eu
#
# docs/guides/docker.md has more to try. A region is a network of its own: all of its nodes share the one of the container
# that has the region's name. That is the way in from elsewhere, a relay that delays what passes. Nodes are at 71xx and
# 7200 for their own region, at 81xx and 8200 for others.
#
# Nobody has to log in, and nothing is encrypted: docker-compose.yml shows how that is done. Ports are published to this
# host alone.
x-region: &region
  image: ${SEXTANT_IMAGE:-sextant:local}
  restart: unless-stopped
  command:
    - sextant
    - region
    - relay
    - --latency=${SEXTANT_LATENCY:-80ms}
    - --link=0.0.0.0:8200=127.0.0.1:7200
    - --link=0.0.0.0:8101=127.0.0.1:7101
    - --link=0.0.0.0:8102=127.0.0.1:7102
    - --link=0.0.0.0:8103=127.0.0.1:7103
    - --link=0.0.0.0:8104=127.0.0.1:7104
    - --link=0.0.0.0:8105=127.0.0.1:7105
    - --link=0.0.0.0:8106=127.0.0.1:7106

x-eu-storage: &eu-storage
  image: ${SEXTANT_IMAGE:-sextant:local}
  network_mode: service:eu
  depends_on: [eu]
  restart: unless-stopped
  command:
    - sextant-storage-node
    - --data-dir=/data
    - --peer=az1-a=127.0.0.1:7101
    - --peer=az1-b=127.0.0.1:7102
    - --peer=az2-a=127.0.0.1:7103
    - --peer=az2-b=127.0.0.1:7104
    - --peer=az3-a=127.0.0.1:7105
    - --peer=az3-b=127.0.0.1:7106
    - --remote-peer=us-az1-a=us:8101
    - --remote-peer=us-az1-b=us:8102
    - --remote-peer=us-az2-a=us:8103
    - --remote-peer=us-az2-b=us:8104
    - --remote-peer=us-az3-a=us:8105
    - --remote-peer=us-az3-b=us:8106
    - --remote-peer=ap-az1-a=ap:8101
    - --remote-peer=ap-az1-b=ap:8102
    - --remote-peer=ap-az2-a=ap:8103
    - --remote-peer=ap-az2-b=ap:8104
    - --remote-peer=ap-az3-a=ap:8105
    - --remote-peer=ap-az3-b=ap:8106

x-us-storage: &us-storage
  image: ${SEXTANT_IMAGE:-sextant:local}
  network_mode: service:us
  depends_on: [us]
  restart: unless-stopped
  command:
    - sextant-storage-node
    - --data-dir=/data
    - --peer=az1-a=127.0.0.1:7101
    - --peer=az1-b=127.0.0.1:7102
    - --peer=az2-a=127.0.0.1:7103
    - --peer=az2-b=127.0.0.1:7104
    - --peer=az3-a=127.0.0.1:7105
    - --peer=az3-b=127.0.0.1:7106
    - --remote-peer=eu-az1-a=eu:8101
    - --remote-peer=eu-az1-b=eu:8102
    - --remote-peer=eu-az2-a=eu:8103
    - --remote-peer=eu-az2-b=eu:8104
    - --remote-peer=eu-az3-a=eu:8105
    - --remote-peer=eu-az3-b=eu:8106
    - --remote-peer=ap-az1-a=ap:8101
    - --remote-peer=ap-az1-b=ap:8102
    - --remote-peer=ap-az2-a=ap:8103
    - --remote-peer=ap-az2-b=ap:8104
    - --remote-peer=ap-az3-a=ap:8105
    - --remote-peer=ap-az3-b=ap:8106

x-ap-storage: &ap-storage
  image: ${SEXTANT_IMAGE:-sextant:local}
  network_mode: service:ap
  depends_on: [ap]
  restart: unless-stopped
  command:
    - sextant-storage-node
    - --data-dir=/data
    - --peer=az1-a=127.0.0.1:7101
    - --peer=az1-b=127.0.0.1:7102
    - --peer=az2-a=127.0.0.1:7103
    - --peer=az2-b=127.0.0.1:7104
    - --peer=az3-a=127.0.0.1:7105
    - --peer=az3-b=127.0.0.1:7106
    - --remote-peer=eu-az1-a=eu:8101
    - --remote-peer=eu-az1-b=eu:8102
    - --remote-peer=eu-az2-a=eu:8103
    - --remote-peer=eu-az2-b=eu:8104
    - --remote-peer=eu-az3-a=eu:8105
    - --remote-peer=eu-az3-b=eu:8106
    - --remote-peer=us-az1-a=us:8101
    - --remote-peer=us-az1-b=us:8102
    - --remote-peer=us-az2-a=us:8103
    - --remote-peer=us-az2-b=us:8104
    - --remote-peer=us-az3-a=us:8105
    - --remote-peer=us-az3-b=us:8106

x-sql: &sql
  image: ${SEXTANT_IMAGE:-sextant:local}
  restart: unless-stopped
  environment: {SEXTANT_INSECURE: "true"}
  healthcheck:
    test: [CMD, sextant, ping, "127.0.0.1:7200"]
    interval: 5s
    timeout: 5s
    retries: 12
    start_period: 20s

services:
  eu:
    <<: *region
    ports:  # of the console
      - "127.0.0.1:${SEXTANT_EU_CONSOLE_PORT:-8081}:8080"
  eu-az1-a:
    <<: *eu-storage
    environment: {SEXTANT_NODE_NAME: az1-a, SEXTANT_ZONE: az1, SEXTANT_LISTEN: "127.0.0.1:7101"}
    volumes: ["eu-az1-a:/data"]
  eu-az1-b:
    <<: *eu-storage
    environment: {SEXTANT_NODE_NAME: az1-b, SEXTANT_ZONE: az1, SEXTANT_LISTEN: "127.0.0.1:7102"}
    volumes: ["eu-az1-b:/data"]
  eu-az2-a:
    <<: *eu-storage
    environment: {SEXTANT_NODE_NAME: az2-a, SEXTANT_ZONE: az2, SEXTANT_LISTEN: "127.0.0.1:7103"}
    volumes: ["eu-az2-a:/data"]
  eu-az2-b:
    <<: *eu-storage
    environment: {SEXTANT_NODE_NAME: az2-b, SEXTANT_ZONE: az2, SEXTANT_LISTEN: "127.0.0.1:7104"}
    volumes: ["eu-az2-b:/data"]
  eu-az3-a:
    <<: *eu-storage
    environment: {SEXTANT_NODE_NAME: az3-a, SEXTANT_ZONE: az3, SEXTANT_LISTEN: "127.0.0.1:7105"}
    volumes: ["eu-az3-a:/data"]
  eu-az3-b:
    <<: *eu-storage
    environment: {SEXTANT_NODE_NAME: az3-b, SEXTANT_ZONE: az3, SEXTANT_LISTEN: "127.0.0.1:7106"}
    volumes: ["eu-az3-b:/data"]
  eu-sql:
    <<: *sql
    build:
      context: ..
      dockerfile: deploy/docker/Dockerfile
      network: host
    network_mode: service:eu
    depends_on: [eu-az1-a, eu-az1-b, eu-az2-a, eu-az2-b, eu-az3-a, eu-az3-b]
    command:
      - sextant-compute-node
      - --node-name=eu
      - --region=eu
      - --listen=127.0.0.1:7200
      - --http-listen=0.0.0.0:8080
      - --other-region=us=us:8200
      - --other-region=ap=ap:8200
      - --storage-node=az1-a@az1=127.0.0.1:7101
      - --storage-node=az1-b@az1=127.0.0.1:7102
      - --storage-node=az2-a@az2=127.0.0.1:7103
      - --storage-node=az2-b@az2=127.0.0.1:7104
      - --storage-node=az3-a@az3=127.0.0.1:7105
      - --storage-node=az3-b@az3=127.0.0.1:7106
      - --create-volume

  us:
    <<: *region
    ports:  # of the console, and of the edge
      - "127.0.0.1:${SEXTANT_US_CONSOLE_PORT:-8082}:8080"
      - "127.0.0.1:${SEXTANT_MYSQL_PORT:-3307}:3306"
      - "127.0.0.1:${SEXTANT_HTTP_PORT:-8000}:8000"
  us-az1-a:
    <<: *us-storage
    environment: {SEXTANT_NODE_NAME: az1-a, SEXTANT_ZONE: az1, SEXTANT_LISTEN: "127.0.0.1:7101"}
    volumes: ["us-az1-a:/data"]
  us-az1-b:
    <<: *us-storage
    environment: {SEXTANT_NODE_NAME: az1-b, SEXTANT_ZONE: az1, SEXTANT_LISTEN: "127.0.0.1:7102"}
    volumes: ["us-az1-b:/data"]
  us-az2-a:
    <<: *us-storage
    environment: {SEXTANT_NODE_NAME: az2-a, SEXTANT_ZONE: az2, SEXTANT_LISTEN: "127.0.0.1:7103"}
    volumes: ["us-az2-a:/data"]
  us-az2-b:
    <<: *us-storage
    environment: {SEXTANT_NODE_NAME: az2-b, SEXTANT_ZONE: az2, SEXTANT_LISTEN: "127.0.0.1:7104"}
    volumes: ["us-az2-b:/data"]
  us-az3-a:
    <<: *us-storage
    environment: {SEXTANT_NODE_NAME: az3-a, SEXTANT_ZONE: az3, SEXTANT_LISTEN: "127.0.0.1:7105"}
    volumes: ["us-az3-a:/data"]
  us-az3-b:
    <<: *us-storage
    environment: {SEXTANT_NODE_NAME: az3-b, SEXTANT_ZONE: az3, SEXTANT_LISTEN: "127.0.0.1:7106"}
    volumes: ["us-az3-b:/data"]
  us-sql:
    <<: *sql
    network_mode: service:us
    depends_on: {us: {condition: service_started}, eu-sql: {condition: service_healthy}}  # eu makes the volume
    command:
      - sextant-compute-node
      - --node-name=us
      - --region=us
      - --listen=127.0.0.1:7200
      - --http-listen=0.0.0.0:8080
      - --other-region=eu=eu:8200
      - --other-region=ap=ap:8200
      - --storage-node=az1-a@az1=127.0.0.1:7101
      - --storage-node=az1-b@az1=127.0.0.1:7102
      - --storage-node=az2-a@az2=127.0.0.1:7103
      - --storage-node=az2-b@az2=127.0.0.1:7104
      - --storage-node=az3-a@az3=127.0.0.1:7105
      - --storage-node=az3-b@az3=127.0.0.1:7106

  ap:
    <<: *region
    ports:  # of the console
      - "127.0.0.1:${SEXTANT_AP_CONSOLE_PORT:-8083}:8080"
  ap-az1-a:
    <<: *ap-storage
    environment: {SEXTANT_NODE_NAME: az1-a, SEXTANT_ZONE: az1, SEXTANT_LISTEN: "127.0.0.1:7101"}
    volumes: ["ap-az1-a:/data"]
  ap-az1-b:
    <<: *ap-storage
    environment: {SEXTANT_NODE_NAME: az1-b, SEXTANT_ZONE: az1, SEXTANT_LISTEN: "127.0.0.1:7102"}
    volumes: ["ap-az1-b:/data"]
  ap-az2-a:
    <<: *ap-storage
    environment: {SEXTANT_NODE_NAME: az2-a, SEXTANT_ZONE: az2, SEXTANT_LISTEN: "127.0.0.1:7103"}
    volumes: ["ap-az2-a:/data"]
  ap-az2-b:
    <<: *ap-storage
    environment: {SEXTANT_NODE_NAME: az2-b, SEXTANT_ZONE: az2, SEXTANT_LISTEN: "127.0.0.1:7104"}
    volumes: ["ap-az2-b:/data"]
  ap-az3-a:
    <<: *ap-storage
    environment: {SEXTANT_NODE_NAME: az3-a, SEXTANT_ZONE: az3, SEXTANT_LISTEN: "127.0.0.1:7105"}
    volumes: ["ap-az3-a:/data"]
  ap-az3-b:
    <<: *ap-storage
    environment: {SEXTANT_NODE_NAME: az3-b, SEXTANT_ZONE: az3, SEXTANT_LISTEN: "127.0.0.1:7106"}
    volumes: ["ap-az3-b:/data"]
  ap-sql:
    <<: *sql
    network_mode: service:ap
    depends_on: {ap: {condition: service_started}, eu-sql: {condition: service_healthy}}
    command:
      - sextant-compute-node
      - --node-name=ap
      - --region=ap
      - --listen=127.0.0.1:7200
      - --http-listen=0.0.0.0:8080
      - --other-region=eu=eu:8200
      - --other-region=us=us:8200
      - --storage-node=az1-a@az1=127.0.0.1:7101
      - --storage-node=az1-b@az1=127.0.0.1:7102
      - --storage-node=az2-a@az2=127.0.0.1:7103
      - --storage-node=az2-b@az2=127.0.0.1:7104
      - --storage-node=az3-a@az3=127.0.0.1:7105
      - --storage-node=az3-b@az3=127.0.0.1:7106

  # Near us: what clients there read comes from us, and may lack the newest commits of other connections.
  edge:
    image: ${SEXTANT_IMAGE:-sextant:local}
    network_mode: service:us
    depends_on: [us, etcd]
    restart: unless-stopped
    environment:
      SEXTANT_LOGIN: "${SEXTANT_LOGIN:-}"  # of an admin, once the database has users
      SEXTANT_INSECURE: "true"
      SEXTANT_READS_FROM: nearest  # --reads-from, as a variable so that the previous release starts too
    command:
      - sextant-edge-node
      - --listen=127.0.0.1:7300
      - --metrics-listen=127.0.0.1:7301
      - --mysql-listen=0.0.0.0:3306
      - --http-listen=0.0.0.0:8000
      - --region=us=127.0.0.1:7200
      - --region=eu=eu:8200
      - --region=ap=ap:8200
      - --etcd=etcd:2379
  etcd:
    image: ${SEXTANT_ETCD_IMAGE:-sextant-etcd:local}
    build:
      context: docker
      dockerfile: etcd.Dockerfile
      network: host
    restart: unless-stopped
    command:
      - etcd
      - --data-dir=/data
      - --listen-client-urls=http://0.0.0.0:2379
      - --advertise-client-urls=http://etcd:2379
    volumes: ["etcd:/data"]
  # Everybody reads from all regions. Ends when etcd knows it.
  routes:
    image: ${SEXTANT_IMAGE:-sextant:local}
    depends_on: [etcd]
    restart: on-failure
    command: [sextant, route, set, "*", us, eu, ap, "--etcd=etcd:2379"]

volumes:
  etcd: {}
  eu-az1-a: {}
  eu-az1-b: {}
  eu-az2-a: {}
  eu-az2-b: {}
  eu-az3-a: {}
  eu-az3-b: {}
  us-az1-a: {}
  us-az1-b: {}
  us-az2-a: {}
  us-az2-b: {}
  us-az3-a: {}
  us-az3-b: {}
  ap-az1-a: {}
  ap-az1-b: {}
  ap-az2-a: {}
  ap-az2-b: {}
  ap-az3-a: {}
  ap-az3-b: {}
