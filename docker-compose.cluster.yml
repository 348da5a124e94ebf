# A Torchring cluster at http://localhost:9090. See docs/setup/compose.md.
#   docker compose -f docker-compose.cluster.yml up --build -d               three nodes
#   docker compose -f docker-compose.cluster.yml --profile demo up -d        and something to monitor
#   docker compose -f docker-compose.cluster.yml up -d --scale node=5        two more nodes
#   COMPOSE_FILE=docker-compose.cluster.yml docker/restart.sh                new flags or image, node by node
#   docker compose -f docker-compose.cluster.yml down                        keeps the data; -v deletes it
name: torchring

x-torchring: &torchring
  image: ${TORCHRING_IMAGE:-torchring}
  pull_policy: never
  restart: unless-stopped
  logging:
    driver: json-file
    options: { max-size: 10m, max-file: "3" }

# The drainer runs nodes too, so it needs the same files, credentials and networks.
x-node: &node
  <<: *torchring
  volumes:
    - cluster:/cluster
    - ./deploy:/etc/torchring:ro
    - demo-targets:/targets:ro
  env_file: [deploy/compose/node.env]
  extra_hosts: ["host.docker.internal:host-gateway"]

x-ready: &ready
  test:
    [
      CMD,
      bash,
      -c,
      'exec 3<>/dev/tcp/127.0.0.1/9090 && printf "GET /-/ready HTTP/1.0\r\n\r\n" >&3 && grep -q "^HTTP/1.. 200" <&3',
    ]
  interval: 10s
  start_period: 5m

x-demo: &demo
  <<: *torchring
  profiles: [demo]
  init: true
  healthcheck: { disable: true }

services:
  node:
    <<: *node
    build: .
    deploy:
      replicas: ${TORCHRING_NODES:-3}
    entrypoint: [/app/docker/node.sh]
    command:
      - node
      - --config.file=/etc/torchring/compose/prometheus.yml
      - --alertmanager.config.file=/etc/torchring/compose/alertmanager.yml
      - --enable-feature=auto-reload-config
      - --config.auto-reload-interval=2s
      - --cluster.name=compose
      # The service's name resolves to the addresses of all its containers.
      - --cluster.join=node:7946
      - --cluster.expect=3
      - --cluster.secret-file=/cluster/secret
      - --web.external-url=${TORCHRING_EXTERNAL_URL:-http://localhost:9090}
      - --web.access.file=${TORCHRING_ACCESS_FILE:-}
      - --policy.file=${TORCHRING_POLICY_FILE:-}
      - --web.enable-lifecycle
      - --web.enable-remote-write-receiver
      - --web.enable-pushgateway
      - --web.enable-dashboards-api=${TORCHRING_DASHBOARDS_API:-false}
      - --web.enable-rules-api=${TORCHRING_RULES_API:-false}
    # Each container takes a free port of this range.
    ports: ["${TORCHRING_BIND_ADDRESS:-127.0.0.1}:${TORCHRING_NODE_PORTS:-9091-9100}:9090"]
    healthcheck: *ready
    stop_grace_period: 30s

  proxy:
    <<: *torchring
    build: docker/proxy
    image: ${TORCHRING_IMAGE:-torchring}-proxy
    ports: ["${TORCHRING_BIND_ADDRESS:-127.0.0.1}:${TORCHRING_PORT:-9090}:9090"]
    volumes: ["./deploy/compose:/etc/haproxy:ro"]
    depends_on: [node]
    healthcheck: *ready

  # Moves the data of removed nodes to the remaining ones.
  drainer:
    <<: *node
    entrypoint: [node, /app/docker/drainer/main.ts, /cluster, "http://node:9090"]
    environment:
      DRAINER_TOKEN: ${TORCHRING_DRAINER_TOKEN:-}
    depends_on: [node]
    healthcheck: { disable: true }
    stop_grace_period: 45s

  shop:
    <<: *demo
    entrypoint: [node, /app/docker/demo/shop.ts]

  backup:
    <<: *demo
    entrypoint: [node, /app/docker/demo/backup.ts, "http://proxy:9090/pushgateway"]

  inbox:
    <<: *demo
    entrypoint: [node, /app/docker/demo/inbox.ts, /targets/demo.json]
    ports: ["127.0.0.1:${TORCHRING_INBOX_PORT:-8080}:8080"]
    volumes: ["demo-targets:/targets"]

  probe:
    <<: *demo
    command: [exporter, blackbox, --config.file=/app/docker/demo/blackbox.yml]

  host:
    <<: *demo
    command: [exporter, node, --path.rootfs=/host]
    pid: host
    volumes: ["/:/host:ro"]

  grafana:
    image: grafana/grafana:12.1.0
    profiles: [grafana]
    restart: unless-stopped
    ports: ["${TORCHRING_GRAFANA_BIND_ADDRESS:-127.0.0.1}:${TORCHRING_GRAFANA_PORT:-3000}:3000"]
    environment:
      GF_AUTH_ANONYMOUS_ENABLED: "true"
      GF_DASHBOARDS_DEFAULT_HOME_DASHBOARD_PATH: /etc/torchring/dashboards/torchring.json
    volumes:
      - grafana:/var/lib/grafana
      - ./deploy/grafana/provisioning/datasources:/etc/grafana/provisioning/datasources:ro
      - ./deploy/grafana/provisioning/dashboards:/etc/grafana/provisioning/dashboards:ro
      - ./deploy/grafana/dashboards:/etc/torchring/dashboards:ro

volumes:
  cluster:
  demo-targets:
  grafana:
