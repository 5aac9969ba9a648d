# Three nodes on one machine: docker compose -f deploy/compose.yaml up -d --wait
#
# Programs on this machine connect to localhost:9092, those in other containers of this project to balsa-1:19092.
# Either way they learn the addresses of the other nodes. The console is at http://localhost:9292.
x-node: &node
  image: ${BALSA_IMAGE:-balsa:latest}
  restart: unless-stopped
  # A node first hands its partitions over.
  stop_grace_period: 90s

x-cluster: &cluster
  BALSA_PEERS: 1@balsa-1:9192,2@balsa-2:9192,3@balsa-3:9192
  BALSA_PEER_LISTEN: ":9192"
  BALSA_LISTENER_SECURITY_PROTOCOL_MAP: INSIDE:PLAINTEXT,OUTSIDE:PLAINTEXT
  BALSA_ADMIN_LISTEN: ":9292"
  # Each node always has its volume here. So an empty one is a lost one, which the other nodes rebuild.
  BALSA_JOIN_IF_EMPTY: "true"

services:
  balsa-1:
    <<: *node
    ports: ["127.0.0.1:9092:9092", "127.0.0.1:9292:9292"]
    volumes: ["balsa-1:/var/lib/balsa"]
    environment:
      <<: *cluster
      BALSA_NODE_ID: 1
      BALSA_ADVERTISED_LISTENERS: INSIDE://balsa-1:19092,OUTSIDE://localhost:9092
  balsa-2:
    <<: *node
    ports: ["127.0.0.1:9093:9093"]
    volumes: ["balsa-2:/var/lib/balsa"]
    environment:
      <<: *cluster
      BALSA_NODE_ID: 2
      BALSA_ADVERTISED_LISTENERS: INSIDE://balsa-2:19092,OUTSIDE://localhost:9093
  balsa-3:
    <<: *node
    ports: ["127.0.0.1:9094:9094"]
    volumes: ["balsa-3:/var/lib/balsa"]
    environment:
      <<: *cluster
      BALSA_NODE_ID: 3
      BALSA_ADVERTISED_LISTENERS: INSIDE://balsa-3:19092,OUTSIDE://localhost:9094

volumes:
  balsa-1:
  balsa-2:
  balsa-3:
