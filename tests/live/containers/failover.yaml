x-db: &db
  image: postgres.tar
  environment: { DATABASE: firedrill }

x-node: &node
  image: app.tar
  build: { context: ., dockerfile: Containerfile, target: app }
  command: sh -c 'FIREDRILL_CLUSTER__BIND_ADDR=$$(hostname -i):7946 exec ./firedrilld --config /settings'
  configs: [settings]
  restart: on-failure

services:
  db-0: *db
  node-0:
    <<: *node
    depends_on: { db-0: { condition: service_healthy } }
    environment:
      FIREDRILL_CLUSTER__NODE_ID: node-0
      FIREDRILL_STORE__URL: postgres://postgres@db-0/firedrill
  db-1: *db
  node-1:
    <<: *node
    depends_on: { db-1: { condition: service_healthy } }
    environment:
      FIREDRILL_CLUSTER__NODE_ID: node-1
      FIREDRILL_STORE__URL: postgres://postgres@db-1/firedrill
  db-2: *db
  node-2:
    <<: *node
    depends_on: { db-2: { condition: service_healthy } }
    environment:
      FIREDRILL_CLUSTER__NODE_ID: node-2
      FIREDRILL_STORE__URL: postgres://postgres@db-2/firedrill

configs:
  settings:
    content: |
      server = { bind_addr = "0.0.0.0:3000", allow_plain_http = true, write_tokens = ["a-write-token-for-drills"] }
      netting.enabled = false

      [cluster]
      enabled = true
      secret = "a-cluster-secret-for-drills"
      seed_peers = ["node-0:7946", "node-1:7946", "node-2:7946"]

      [issuance]
      enabled = true
      issuer = "node-0"
      failover = true
      silence_z = 60
      boot_grace_z = 40
      check_z = 16
      pull_z = 20
      catchup_max_z = 0
