# For a first try: "docker compose up" starts a hub of one node, the region eu and the dashboard. See docs/compose.md.
# There are no certificates, so the ports are published on loopback only. Every program on this machine can read and write.
name: quicksilver

x-container: &container
  image: localhost/quicksilver:compose
  pull_policy: never
  restart: unless-stopped
  read_only: true
  tmpfs: [/tmp]
  cap_drop: [ALL]
  security_opt: [no-new-privileges]
  stop_grace_period: 30s

x-settings: &settings
  Quicksilver__DataDirectory: /data/node
  Quicksilver__BindAddress: 0.0.0.0
  Quicksilver__AllowInsecure: "true"

x-health: &health
  interval: 30s
  timeout: 20s
  start_period: 60s

# A name such as eu.localhost leads to the container within this network, and to its published port on the host.
# Nodes announce these names, so that qs and the dashboard find all nodes from both sides.
# With such a name, a node also rejects requests for the host name of a web site, which prevents DNS rebinding.
services:
  hub:
    <<: *container
    build: . # Only this service builds the shared image.
    pull_policy: build # At each "up", from the cache unless the sources have changed.
    environment:
      <<: *settings
      Quicksilver__Role: hub
      Quicksilver__NodeId: hub-0
      Quicksilver__Hub__Members: hub-0=127.0.0.1:32000
      Quicksilver__AdvertisedGateway: hub.localhost:30000
      Quicksilver__Ports__Http: "${QUICKSILVER_HUB_HTTP_PORT:-8080}"
    ports: ["127.0.0.1:30000:30000", "127.0.0.1:${QUICKSILVER_HUB_HTTP_PORT:-8080}:${QUICKSILVER_HUB_HTTP_PORT:-8080}"]
    networks:
      default: { aliases: [hub.localhost] }
    volumes: ["hub:/data"]
    healthcheck:
      <<: *health
      test: [CMD, /qs/qs, keyspace, list, --gateway, "127.0.0.1:30000"]

  # A node announces its own ports, so they are the same inside and outside of its container.
  eu:
    <<: *container
    depends_on: [hub]
    environment:
      <<: *settings
      Quicksilver__Role: replica
      Quicksilver__NodeId: eu-0
      Quicksilver__Region: eu
      Quicksilver__AdvertisedGateway: eu.localhost:30001
      Quicksilver__Upstreams: hub.localhost:30000
      Quicksilver__Ports__Gateway: "30001"
      Quicksilver__Ports__Http: "${QUICKSILVER_EU_HTTP_PORT:-8081}"
      # For "docker compose exec eu qs".
      QUICKSILVER_GATEWAY: eu.localhost:30001
    ports: ["127.0.0.1:30001:30001", "127.0.0.1:${QUICKSILVER_EU_HTTP_PORT:-8081}:${QUICKSILVER_EU_HTTP_PORT:-8081}"]
    networks:
      default: { aliases: [eu.localhost] }
    volumes: ["eu:/data"]
    healthcheck:
      <<: *health
      test: [CMD, /qs/qs, keyspace, list, --gateway, "127.0.0.1:30001"]

  # It prints its address, so its port is the same inside and outside of the container.
  dashboard:
    <<: *container
    depends_on: [hub, eu]
    entrypoint: [/qs/qs, dashboard]
    command: [--write, --no-browser, --listen, 0.0.0.0, --plain-http, --port, "${QUICKSILVER_DASHBOARD_PORT:-8090}"]
    ports: ["127.0.0.1:${QUICKSILVER_DASHBOARD_PORT:-8090}:${QUICKSILVER_DASHBOARD_PORT:-8090}"]
    environment:
      QUICKSILVER_GATEWAY: hub.localhost:30000,eu.localhost:30001

volumes:
  hub:
  eu:
