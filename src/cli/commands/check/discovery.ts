/** `torchring check service-discovery`: prints a job's targets before and after relabeling, as promtool does. */

import {
  createDiscovery,
  createDiscoveryMetrics,
  type DiscoveryConfig,
  type TargetGroup,
} from '../../../collect/discovery/index.ts';
import { populateTarget, Relabeler } from '../../../collect/scrape/settings.ts';
import { errorText, Registry, silentLogger, systemClock, systemRandom } from '../../../lib/base/index.ts';
import { Labels } from '../../../lib/model/index.ts';
import { diskFiles, loadPrometheusConfig, type PrometheusConfig, version } from '../../../node/index.ts';
import type { CliOutput } from '../../command.ts';

interface Outcome {
  readonly groups: readonly TargetGroup[];
  readonly failures: readonly string[];
}

/** Returns the exit code: 1 unless every provider of the job responded in time. */
export async function checkDiscovery(
  file: string,
  jobName: string,
  timeoutMs: number,
  output: CliOutput,
): Promise<number> {
  const config = await loadPrometheusConfig(file, diskFiles, { environment: process.env }).catch(
    (error: unknown) => void output.error(`Cannot load config: ${errorText(error)}\n`),
  );
  if (config === undefined) return 1;
  const job = config.scrapeConfigs.find((candidate) => candidate.jobName === jobName);
  if (job === undefined) {
    const names = config.scrapeConfigs.map((other) => `\t${other.jobName}\n`).join('');
    output.error(`Job ${jobName} not found. Select one of:\n${names}`);
    return 1;
  }
  const outcomes = await Promise.all(
    job.serviceDiscoveryConfigs.map((section) => firstResult(section, timeoutMs)),
  );
  output.out(
    `${JSON.stringify(
      relabeled(
        outcomes.flatMap(({ groups }) => groups),
        job,
      ),
      undefined,
      2,
    )}\n`,
  );
  const failures = new Set(outcomes.flatMap((outcome) => outcome.failures));
  for (const failure of failures) output.error(`FAILED: ${failure}\n`);
  return failures.size === 0 ? 0 : 1;
}

async function firstResult(section: DiscoveryConfig, timeoutMs: number): Promise<Outcome> {
  const metrics = createDiscoveryMetrics(new Registry());
  const discovery = createDiscovery(section, {
    clock: systemClock,
    random: systemRandom(),
    log: silentLogger,
    metrics,
    version,
  });
  const name = `${section.mechanism}_sd_configs`;
  if (discovery === undefined) return { groups: [], failures: [`${name} is not supported yet`] };
  const first = Promise.withResolvers<readonly TargetGroup[] | undefined>();
  const timer = systemClock.after(timeoutMs, () => first.resolve(undefined));
  const stop = new AbortController();
  discovery.start(first.resolve, stop.signal).catch(first.reject);
  const groups = await first.promise.finally(() => timer.cancel());
  const failures = metrics.problems.list().map(({ message }) => message);
  stop.abort();
  if (groups === undefined && failures.length === 0)
    failures.push(`${name} returned no result within --timeout`);
  return { groups: groups ?? [], failures };
}

function relabeled(groups: readonly TargetGroup[], job: PrometheusConfig['scrapeConfigs'][number]): object[] {
  const relabeler = new Relabeler(job.relabelConfigs, job.metricNameValidationScheme);
  const results = new Map<string, object>();
  for (const { labels, targets } of groups) {
    for (const own of targets) {
      const target = populateTarget(
        Labels.fromRecord({ ...labels.toRecord(), ...own.toRecord() }),
        job,
        relabeler,
      );
      results.set(target.discoveredLabels.key(), {
        discoveredLabels: target.discoveredLabels.toRecord(),
        labels: target.kind === 'target' ? target.labels.toRecord() : {},
        error: target.kind === 'invalid' ? target.error.message : undefined,
      });
    }
  }
  return [...results.values()];
}
