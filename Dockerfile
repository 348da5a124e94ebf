# One image for every node. The stages are separate so that a change to the server repeats neither the install nor the UI build.
FROM node:26-bookworm-slim AS dependencies
# Node.js needs this library, and the build copies it into the image.
RUN apt-get update && apt-get install -y --no-install-recommends libatomic1 && rm -rf /var/lib/apt/lists/*
WORKDIR /app
COPY package.json package-lock.json ./
COPY build/rocksdb ./build/rocksdb
RUN npm ci --ignore-scripts --no-audit --no-fund

FROM dependencies AS build
COPY tsconfig.json ./
COPY ui ./ui
COPY docs ./docs
COPY src ./src
RUN node_modules/.bin/vite build ui
COPY bin ./bin
COPY build ./build
COPY proto ./proto
COPY deploy ./deploy
COPY LICENSE ./
# The files of the archive, with Node.js.
RUN node build/image.mjs /image

FROM debian:bookworm-slim
WORKDIR /app
ENV NODE_ENV=production PATH=/app/bin:$PATH LD_LIBRARY_PATH=/app/lib
RUN useradd --uid 1000 --user-group --create-home --shell /bin/bash node \
  && ln -s /app/bin/node /usr/local/bin/node \
  && mkdir -p /data /cluster /targets /etc/torchring/targets \
  && chown node:node /data /cluster /targets /etc/torchring/targets
COPY --from=build /image ./
COPY docker/prometheus.yml /etc/torchring/prometheus.yml
COPY docker ./docker
USER node
VOLUME /data
# HTTP API, Alertmanager API, pushgateway, other nodes
EXPOSE 9090 9093 9091 7946
# With TLS the node responds with 400, with passwords 401 and with a route prefix 404. Each shows that it is alive.
HEALTHCHECK --interval=10s --timeout=5s --start-period=60s --retries=3 \
  CMD ["node", "-e", "fetch('http://127.0.0.1:9090/-/healthy').then((r) => process.exit(r.status < 500 ? 0 : 1), () => process.exit(1))"]
ENTRYPOINT ["/app/bin/torchring"]
CMD ["node", "--config.file=/etc/torchring/prometheus.yml", "--storage.tsdb.path=/data"]
