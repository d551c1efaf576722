# Three servers FOR DEVELOPMENT: no TLS and no authentication. docs/guides/kubernetes.md says how to
# build the image.
#
#   docker compose -f Deploy/compose.yaml up --wait
#
#             from this machine   from containers of this network
#   Kafka     127.0.0.1:9092      cordwood-1:9092
#   gRPC      127.0.0.1:8400      cordwood-1:8400
#   console   127.0.0.1:8480      cordwood-1:8480
#   schemas   127.0.0.1:8081      cordwood-1:8081    after removing the # before two lines below

name: cordwood

# No server is healthy before all three have started, so depends_on would wait forever.
x-server: &server
  image: cordwood:0.5.0
  restart: unless-stopped
  read_only: true
  stop_grace_period: 30s

x-settings: &settings
  CORDWOOD_INSECURE_ALLOW_PLAINTEXT: "true"
  CORDWOOD_CLUSTER_EXPECT: "3"
  CORDWOOD_GOSSIP_SEEDS: cordwood-1,cordwood-2,cordwood-3
  CORDWOOD_LISTEN_PEERS_ADDRESS: 0.0.0.0:8402
  CORDWOOD_LISTEN_KAFKA_NAMED_HOST_ADDRESS: 0.0.0.0:9094
  # CORDWOOD_LISTEN_SCHEMAS_ADDRESS: 0.0.0.0:8081
  CORDWOOD_SHUTDOWN_GRACE: 25s

services:
  cordwood-1:
    <<: *server
    environment:
      <<: *settings
      CORDWOOD_NODE_ID: cordwood-1
      CORDWOOD_GOSSIP_ADVERTISE: cordwood-1:8401
      CORDWOOD_LISTEN_PEERS_ADVERTISE: cordwood-1:8402
      CORDWOOD_LISTEN_GRPC_ADVERTISE: cordwood-1:8400
      CORDWOOD_LISTEN_ADMIN_ADVERTISE: cordwood-1
      CORDWOOD_LISTEN_KAFKA_ADVERTISE: cordwood-1:9092
      CORDWOOD_LISTEN_KAFKA_NAMED_HOST_ADVERTISE: 127.0.0.1:9092
    ports:
      - "127.0.0.1:9092:9094"
      - "127.0.0.1:8400:8400"
      - "127.0.0.1:8480:8480"
      # - "127.0.0.1:8081:8081"
    volumes: ["data-1:/var/lib/cordwood"]

  cordwood-2:
    <<: *server
    environment:
      <<: *settings
      CORDWOOD_NODE_ID: cordwood-2
      CORDWOOD_GOSSIP_ADVERTISE: cordwood-2:8401
      CORDWOOD_LISTEN_PEERS_ADVERTISE: cordwood-2:8402
      CORDWOOD_LISTEN_GRPC_ADVERTISE: cordwood-2:8400
      CORDWOOD_LISTEN_ADMIN_ADVERTISE: cordwood-2
      CORDWOOD_LISTEN_KAFKA_ADVERTISE: cordwood-2:9092
      CORDWOOD_LISTEN_KAFKA_NAMED_HOST_ADVERTISE: 127.0.0.1:9102
    ports: ["127.0.0.1:9102:9094", "127.0.0.1:8410:8400", "127.0.0.1:8490:8480"]
    volumes: ["data-2:/var/lib/cordwood"]

  cordwood-3:
    <<: *server
    environment:
      <<: *settings
      CORDWOOD_NODE_ID: cordwood-3
      CORDWOOD_GOSSIP_ADVERTISE: cordwood-3:8401
      CORDWOOD_LISTEN_PEERS_ADVERTISE: cordwood-3:8402
      CORDWOOD_LISTEN_GRPC_ADVERTISE: cordwood-3:8400
      CORDWOOD_LISTEN_ADMIN_ADVERTISE: cordwood-3
      CORDWOOD_LISTEN_KAFKA_ADVERTISE: cordwood-3:9092
      CORDWOOD_LISTEN_KAFKA_NAMED_HOST_ADVERTISE: 127.0.0.1:9112
    ports: ["127.0.0.1:9112:9094", "127.0.0.1:8420:8400", "127.0.0.1:8500:8480"]
    volumes: ["data-3:/var/lib/cordwood"]

volumes:
  data-1:
  data-2:
  data-3:
