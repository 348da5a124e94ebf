# One image for every node.
FROM node:24-bookworm-slim AS build
WORKDIR /app
COPY package.json package-lock.json ./
RUN npm ci --ignore-scripts --no-audit --no-fund
COPY . .
# The base image has Node 24, so the packaged copy is not needed.
RUN node build/prepare.mjs \
  && npm prune --omit=dev --ignore-scripts --no-audit --no-fund \
  && rm -rf node_modules/node-linux-* node_modules/.bin/node

FROM node:24-bookworm-slim
WORKDIR /app
ENV NODE_ENV=production
COPY --from=build /app/node_modules ./node_modules
COPY package.json LICENSE ./
COPY bin ./bin
COPY --from=build /app/dist/server ./dist/server
COPY --from=build /app/dist/ui ./dist/ui
COPY docker/announce.ts ./docker/
COPY docker/prometheus.yml /etc/torchring/prometheus.yml
RUN mkdir -p /data /etc/torchring/targets && chown node:node /data /etc/torchring/targets
USER node
VOLUME /data
# HTTP API, Alertmanager API, pushgateway, other nodes
EXPOSE 9090 9093 9091 7946
HEALTHCHECK --interval=10s --timeout=5s --start-period=60s --retries=3 \
  CMD ["node", "-e", "fetch('http://127.0.0.1:9090/-/healthy').then((r) => process.exit(r.ok ? 0 : 1), () => process.exit(1))"]
ENTRYPOINT ["/app/bin/torchring"]
CMD ["node", "--config.file=/etc/torchring/prometheus.yml", "--storage.tsdb.path=/data"]
