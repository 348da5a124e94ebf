# One image for every node. The stages are separate so that a change to the server repeats neither the install nor the UI build.
FROM node:24-bookworm-slim AS dependencies
WORKDIR /app
COPY package.json package-lock.json ./
RUN npm ci --ignore-scripts --no-audit --no-fund

FROM dependencies AS runtime-dependencies
COPY build/trim_packages.sh ./
RUN npm prune --omit=dev --ignore-scripts --no-audit --no-fund && sh trim_packages.sh

FROM dependencies AS build
COPY tsconfig.json ./
COPY ui ./ui
COPY docs ./docs
COPY src/server/dashboards ./src/server/dashboards
RUN node_modules/.bin/vite build ui
COPY bin ./bin
COPY build ./build
COPY proto ./proto
COPY src ./src
RUN node build/bundle.mjs server >/dev/null

FROM node:24-bookworm-slim
WORKDIR /app
ENV NODE_ENV=production PATH=/app/bin:$PATH
RUN mkdir -p /data /cluster /targets /etc/torchring/targets \
  && chown node:node /data /cluster /targets /etc/torchring/targets
COPY --from=runtime-dependencies /app/node_modules ./node_modules
COPY package.json LICENSE ./
COPY bin ./bin
COPY --from=build /app/dist/ui ./dist/ui
COPY --from=build /app/dist/server ./dist/server
COPY docker/prometheus.yml /etc/torchring/prometheus.yml
COPY docker ./docker
COPY deploy ./deploy
USER node
VOLUME /data
# HTTP API, Alertmanager API, pushgateway, other nodes
EXPOSE 9090 9093 9091 7946
# With TLS the node responds with 400, with passwords 401 and with a route prefix 404. Each shows that it is alive.
HEALTHCHECK --interval=10s --timeout=5s --start-period=60s --retries=3 \
  CMD ["node", "-e", "fetch('http://127.0.0.1:9090/-/healthy').then((r) => process.exit(r.status < 500 ? 0 : 1), () => process.exit(1))"]
ENTRYPOINT ["/app/bin/torchring"]
CMD ["node", "--config.file=/etc/torchring/prometheus.yml", "--storage.tsdb.path=/data"]
