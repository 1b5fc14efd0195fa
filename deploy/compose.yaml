# Three members on one machine, for development: docker compose --file deploy/compose.yaml up
x-member: &member
  image: quorate
  # m1 builds the image. Several builds of one tag would collide.
  pull_policy: never
  read_only: true
  stop_grace_period: 30s
  cpu_shares: 10240
x-environment: &environment
  ETCD_AUTOPILOT: "true"
  ETCD_LISTEN_CLIENT_URLS: http://0.0.0.0:2379
  ETCD_LISTEN_PEER_URLS: http://0.0.0.0:2380
  ETCD_INITIAL_CLUSTER: m1=http://m1:2380,m2=http://m2:2380,m3=http://m3:2380

services:
  m1:
    <<: *member
    build:
      context: ..
      dockerfile: deploy/Dockerfile
    environment:
      <<: *environment
      ETCD_NAME: m1
      ETCD_ADVERTISE_CLIENT_URLS: http://m1:2379
      ETCD_INITIAL_ADVERTISE_PEER_URLS: http://m1:2380
    ports: ["127.0.0.1:2379:2379"]
    volumes: ["m1:/var/lib/quorate"]
  m2:
    <<: *member
    depends_on: [m1]
    environment:
      <<: *environment
      ETCD_NAME: m2
      ETCD_ADVERTISE_CLIENT_URLS: http://m2:2379
      ETCD_INITIAL_ADVERTISE_PEER_URLS: http://m2:2380
    volumes: ["m2:/var/lib/quorate"]
  m3:
    <<: *member
    depends_on: [m1]
    environment:
      <<: *environment
      ETCD_NAME: m3
      ETCD_ADVERTISE_CLIENT_URLS: http://m3:2379
      ETCD_INITIAL_ADVERTISE_PEER_URLS: http://m3:2380
    volumes: ["m3:/var/lib/quorate"]

volumes:
  m1:
  m2:
  m3:
