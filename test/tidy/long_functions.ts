/**
 * The functions in src/ that are longer than `npm run check` allows, with their numbers of lines. This list may only shrink.
 * Lower or remove an entry when you shorten its function. Never add or raise one: split the function instead.
 */
export const longFunctions: Readonly<Record<string, number>> = {
  'src/alerts/rules/metrics.ts createRuleMetrics': 75,
  'src/cluster/control/commands.ts writeBody': 73,
  'src/collect/scrape/metrics.ts createScrapeMetrics': 85,
  'src/node/routes/cluster.ts clusterRoutes': 73,
  'src/node/wiring/alerting.ts wireAlerting': 82,
  'src/node/worker/start_worker.ts startWorker': 115,
  'src/query/distributed/executor.ts execute': 78,
  'src/query/serving/executions.ts #runOne': 72,
  'src/storage/tsdb/shard/tsdb_shard.ts appendAll': 72,
};
