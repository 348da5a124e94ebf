/** A node's own metrics: those of the control thread, and those of all its workers added up. */
import type { MetricObjectWithValues, MetricValue } from '@prometheus-io/client';
import { type LocalWorkers, metricsCall } from '../actors/index.ts';
import {
  collectProcessMetrics,
  errorText,
  Gauge,
  type Logger,
  poolQuantiles,
  Registry,
  summedExposition,
} from '../lib/base/index.ts';
import { alertmanagerVersion, buildInfo, version } from './version.ts';

const workerDeadlineMs = 2_000;
/** The sampling interval of event loop lag. Each sample wakes an idle process, and the default is 100 a second. */
const loopProbeMs = 100;

export interface ConfigStatus {
  readonly isLastReloadGood: boolean;
  readonly lastConfigMs: number;
}

/** The control thread's registry, with the metrics of the process in it. */
export function createRegistry(configStatus: () => ConfigStatus, isReady: () => boolean): Registry {
  const registry = new Registry();
  collectProcessMetrics(registry, loopProbeMs);
  const registers = [registry];
  new Gauge({
    name: 'torchring_build_info',
    help: 'A constant 1 with the version of this program.',
    labelNames: ['version', 'node_version'],
    registers,
  }).set({ version, node_version: process.version }, 1);
  new Gauge({
    name: 'prometheus_build_info',
    help: 'A constant 1 with the version of Prometheus whose APIs are served.',
    labelNames: ['version', 'revision', 'branch', 'goversion'],
    registers,
  }).set(
    {
      version: buildInfo['version'] ?? '',
      revision: buildInfo['revision'] ?? '',
      branch: buildInfo['branch'] ?? '',
      goversion: buildInfo['goVersion'] ?? '',
    },
    1,
  );
  new Gauge({
    name: 'alertmanager_build_info',
    help: 'A constant 1 with the version of Alertmanager whose API is served.',
    labelNames: ['version', 'revision'],
    registers,
  }).set({ version: alertmanagerVersion, revision: `torchring-${version}` }, 1);
  // One reload covers the files of both.
  for (const [success, time] of [
    ['prometheus_config_last_reload_successful', 'prometheus_config_last_reload_success_timestamp_seconds'],
    [
      'alertmanager_config_last_reload_successful',
      'alertmanager_config_last_reload_success_timestamp_seconds',
    ],
  ] as const) {
    new Gauge({
      name: success,
      help: 'Whether the last configuration reload attempt was successful.',
      registers,
      collect() {
        this.set(configStatus().isLastReloadGood ? 1 : 0);
      },
    });
    new Gauge({
      name: time,
      help: 'Timestamp of the last successful configuration reload.',
      registers,
      collect() {
        this.set(configStatus().lastConfigMs / 1000);
      },
    });
  }
  new Gauge({
    name: 'prometheus_ready',
    help: 'Whether Prometheus startup was fully completed and the server is ready for normal operation.',
    registers,
    collect() {
      this.set(isReady() ? 1 : 0);
    },
  });
  return registry;
}

/**
 * The control thread's metrics. Those that @prometheus-io/client leaves out of sums, since they mean nothing there (the start
 * of the process), stand for the whole process here and stay.
 */
async function ofProcess(registry: Registry): Promise<MetricObjectWithValues<MetricValue<string>>[]> {
  const own = await registry.getMetricsAsJSON();
  return own.map((metric) => (metric.aggregator === 'omit' ? { ...metric, aggregator: 'first' } : metric));
}

/** The metrics of each thread, ready to be added up. A worker that doesn't answer in time is left out. */
export async function threadMetrics(
  registry: Registry,
  workers: LocalWorkers,
  log: Logger,
): Promise<object[]> {
  const ofWorkers = await Promise.all(
    workers.each(metricsCall, undefined, workerDeadlineMs).map((metrics) =>
      metrics.catch((error: unknown) => {
        log.warn({ err: errorText(error) }, 'a worker did not tell its metrics');
        return [];
      }),
    ),
  );
  const all = [await ofProcess(registry), ...ofWorkers];
  poolQuantiles(all.flat());
  return all;
}

/** The exposition text. */
export async function ownMetrics(
  registry: Registry,
  workers: LocalWorkers,
  log: Logger,
): Promise<{ contentType: string; body: string }> {
  const body = await summedExposition(await threadMetrics(registry, workers, log));
  return { contentType: registry.contentType, body };
}
