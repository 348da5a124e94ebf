/**
 * CPU of whole servers that evaluate 1,000 alerting rules every 15 s, in 50 groups, and scrape 20 targets of 40 series. Nine rules
 * in ten select metrics that do not exist, and five rules fire. Prometheus, one node and three nodes run at the same time.
 */
import { writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import type { Figure } from '../figure.ts';
import { prometheus } from '../peers/peer.ts';
import { ownMetric, type Server, SideBySide } from '../peers/side_by_side.ts';
import { serveSmallExporters } from '../workload/small_exporters.ts';

const groups = 50;
const rulesPerGroup = 20;
const intervalMs = 15_000;
/** Rounds of evaluations before the measurement. */
const warmUpRounds = 2.5;
const warmUpDeadlineMs = 300_000;
const measuredMs = 60_000;

/** Shapes that are common in published rule sets. `n` makes each text different. */
const shapes: readonly ((prefix: string, n: number) => string)[] = [
  (m, n) => `${m}_gauge_1 > ${1000 + n}`,
  (m, n) => `rate(${m}_errors_total{handler="/v1/items/1"}[5m]) > ${1000 + n}`,
  (m, n) => `${m}_gauge_2 / (${m}_gauge_3 + 1) * 100 > ${100_000 + n}`,
  (m, n) =>
    `sum by (instance) (rate(${m}_errors_total[5m])) / sum by (instance) (rate(${m}_requests_total[5m])) > ${n + 2}`,
  (m, n) => `histogram_quantile(0.99, sum by (le) (rate(${m}_latency_seconds_bucket[5m]))) > ${n + 10}`,
  (m, n) => `avg_over_time(${m}_gauge_4[10m]) > ${1000 + n}`,
  (m, n) => `changes(${m}_gauge_5[15m]) > ${1000 + n} and ${m}_gauge_6 > 0`,
];

function ruleFile(): string {
  const rule = (n: number): object => ({
    alert: `Alert${n}`,
    expr:
      n % 200 === 0
        ? `topk(1, up) > 0.${n}`
        : shapes[n % shapes.length]?.(n % 10 === 0 ? 'app' : `absent${n}`, n),
    for: '15s',
    labels: { severity: 'warning' },
    annotations: { summary: '{{ $labels.instance }} is at {{ $value }}' },
  });
  return JSON.stringify({
    groups: Array.from({ length: groups }, (_, group) => ({
      name: `group-${group}`,
      rules: Array.from({ length: rulesPerGroup }, (_, i) => rule(group * rulesPerGroup + i)),
    })),
  });
}

async function succeeded(server: Server): Promise<number> {
  const [all = 0, ...others] = await Promise.all(
    [
      'prometheus_rule_evaluations_total',
      'prometheus_rule_evaluation_failures_total',
      'torchring_rule_evaluations_held_total',
    ].map((name) => ownMetric(server, name)),
  );
  return others.reduce((left, count) => left - count, all);
}

async function warmUp(server: Server): Promise<void> {
  const endMs = performance.now() + warmUpDeadlineMs;
  while ((await succeeded(server)) < warmUpRounds * groups * rulesPerGroup) {
    if (performance.now() > endMs) throw new Error(`${server.name} does not evaluate its rules`);
    await sleep(3_000);
  }
}

export default async function* rules(): AsyncGenerator<Figure> {
  const targets = await serveSmallExporters(20);
  const all = await SideBySide.open();
  try {
    const file = join(all.directory, 'rules.yml');
    await writeFile(file, ruleFile());
    const global = `global: { scrape_interval: ${intervalMs}ms, evaluation_interval: ${intervalMs}ms }`;
    const config = `${global}\nrule_files: [${file}]\n${targets.scrapeConfigs}`;
    const started = [
      await all.peer(prometheus, config),
      await all.cluster(1, config),
      await all.cluster(3, config),
    ];
    const servers = started.filter((server) => server !== undefined);
    for (const server of servers) await warmUp(server);
    const evaluationsBefore = await Promise.all(servers.map(succeeded));
    const before = servers.map((server) => server.cpuSeconds());
    await sleep(measuredMs);
    const used = servers.map((server, i) => server.cpuSeconds() - (before[i] as number));
    for (const [i, server] of servers.entries()) {
      // An evaluation that is skipped or fails would be cheap.
      const evaluations = (await succeeded(server)) - (evaluationsBefore[i] as number);
      if (evaluations < (0.95 * groups * rulesPerGroup * measuredMs) / intervalMs)
        throw new Error(`${server.name} completed only ${evaluations} rule evaluations`);
      const value = ((used[i] as number) * 60_000) / measuredMs;
      yield { figure: `1,000 alerting rules: ${server.name}`, value, unit: 'CPU s/minute' };
    }
  } finally {
    targets.close();
    await all.close();
  }
}
