# "docker compose up" builds the image, and starts a hub of one node, the region eu and the dashboard. See docs/compose.md.
# There are no certificates, so the ports are published on loopback only. Every program on this machine can read and write.
name: quicksilver

services:
  hub:
    extends: { file: infra/compose/compose.yaml, service: hub }
    image: &image localhost/quicksilver:compose
    # Only this service builds the shared image. It does so at each "up", from the cache unless the sources have changed.
    build: .
    pull_policy: build

  eu:
    extends: { file: infra/compose/compose.yaml, service: eu }
    image: *image
    pull_policy: never
    depends_on: [hub]
    environment:
      # For "docker compose exec eu qs".
      QUICKSILVER_GATEWAY: eu.localhost:30001

  # It prints its address, so its port is the same inside and outside of the container.
  dashboard:
    image: *image
    pull_policy: never
    depends_on: [hub, eu]
    entrypoint: [/qs/qs, dashboard]
    command: [--write, --no-browser, --listen, 0.0.0.0, --plain-http, --port, "${QUICKSILVER_DASHBOARD_PORT:-8090}"]
    ports: ["127.0.0.1:${QUICKSILVER_DASHBOARD_PORT:-8090}:${QUICKSILVER_DASHBOARD_PORT:-8090}"]
    environment:
      QUICKSILVER_GATEWAY: hub.localhost:30000,eu.localhost:30001
    restart: unless-stopped
    read_only: true
    tmpfs: [/tmp]
    cap_drop: [ALL]
    security_opt: [no-new-privileges]
    stop_grace_period: 30s

volumes:
  hub:
  eu:
