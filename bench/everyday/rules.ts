/**
 * CPU of whole servers that evaluate 1,000 alerting rules every 15 s, in 50 groups, and scrape 20 targets of 40 series. Nine rules
 * in ten select metrics that do not exist, and five rules fire. Prometheus, one node and three nodes run at the same time.
 */
import { writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import type { Figure } from '../figure.ts';
import { prometheus } from '../peers/peer.ts';
import { ruleEvaluations, type Server, SideBySide } from '../peers/side_by_side.ts';
import { alertingRuleCount, alertingRuleFile } from '../workload/alerting_rules.ts';
import { serveSmallExporters } from '../workload/small_exporters.ts';

const intervalMs = 15_000;
/** Rounds of evaluations before the measurement. */
const warmUpRounds = 2.5;
const warmUpDeadlineMs = 300_000;
const measuredMs = 60_000;

async function warmUp(server: Server): Promise<void> {
  const endMs = performance.now() + warmUpDeadlineMs;
  while ((await ruleEvaluations(server)) < warmUpRounds * alertingRuleCount) {
    if (performance.now() > endMs) throw new Error(`${server.name} does not evaluate its rules`);
    await sleep(3_000);
  }
}

export default async function* rules(): AsyncGenerator<Figure> {
  const targets = await serveSmallExporters(20);
  const all = await SideBySide.open();
  try {
    const file = join(all.directory, 'rules.yml');
    await writeFile(file, alertingRuleFile());
    const global = `global: { scrape_interval: ${intervalMs}ms, evaluation_interval: ${intervalMs}ms }`;
    const config = `${global}\nrule_files: [${file}]\n${targets.scrapeConfigs}`;
    const started = [
      await all.peer(prometheus, config),
      await all.cluster(1, config),
      await all.cluster(3, config),
    ];
    const servers = started.filter((server) => server !== undefined);
    for (const server of servers) await warmUp(server);
    const evaluationsBefore = await Promise.all(servers.map(ruleEvaluations));
    const before = servers.map((server) => server.cpuSeconds());
    await sleep(measuredMs);
    const used = servers.map((server, i) => server.cpuSeconds() - (before[i] as number));
    for (const [i, server] of servers.entries()) {
      // An evaluation that is skipped or fails would be cheap.
      const evaluations = (await ruleEvaluations(server)) - (evaluationsBefore[i] as number);
      if (evaluations < (0.95 * alertingRuleCount * measuredMs) / intervalMs)
        throw new Error(`${server.name} completed only ${evaluations} rule evaluations`);
      const value = ((used[i] as number) * 60_000) / measuredMs;
      yield { figure: `1,000 alerting rules: ${server.name}`, value, unit: 'CPU s/minute' };
    }
  } finally {
    targets.close();
    await all.close();
  }
}
