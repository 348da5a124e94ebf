/** One rule on three nodes fires for thousands of series at once. A webhook gets every alert, and then its resolution. */
import { mkdir, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { until } from '../../../src/lib/base/testing/until.ts';
import { Labels } from '../../../src/lib/model/index.ts';
import { startWebhook } from '../../../test/e2e/alerting/webhook.ts';
import { BenchCluster } from '../../cluster/support/bench_cluster.ts';
import { encodeLabels, Requests } from '../../kubernetes/support/history.ts';
import { deliver } from '../../kubernetes/support/replay.ts';
import type { PeerProcess } from '../../peers/process.ts';
import type { Load } from './load.ts';

const alertsPerGroup = 10;
/** Short, so that a phase takes seconds. */
const timing = { group_wait: '1s', group_interval: '1s' };
const groups = [{ name: 'storm', interval: '1s', rules: [{ alert: 'Storm', expr: 'broken == 1' }] }];

/** Each phase has its own series, so that no notification is held back as a repeat. */
function samplesOf(phase: number, count: number, value: number): Uint8Array<ArrayBuffer> {
  const [requests, nowMs] = [new Requests(), Date.now()];
  for (let i = 0; i < count; i++) {
    const team = `${phase}-${Math.floor(i / alertsPerGroup)}`;
    const labels = Labels.fromRecord({ __name__: 'broken', job: 'storm', instance: `${phase}-${i}`, team });
    requests.add(encodeLabels(labels), nowMs, 1, () => value);
  }
  return [...requests.take()][0] as Uint8Array<ArrayBuffer>;
}

export const storm: Load = {
  measures: { CPU: { unit: 'ms/alert' }, 'time to page all': { unit: 's' } },
  warmUpPhases: 2,
  async prepare(scale) {
    const count = Math.ceil(3_000 * scale);
    return async ({ scope, ...place }) => {
      const notified = { firing: new Set<string>(), resolved: new Set<string>() };
      /** The evaluation that found the latest alerts. Timing from their samples would add the wait for it. */
      let foundMs = 0;
      const listening = startWebhook('127.0.0.1', ({ alerts }) => {
        for (const { status, labels, startsAt } of alerts) {
          notified[status === 'firing' ? status : 'resolved'].add(labels['instance'] ?? '');
          foundMs = Math.max(foundMs, Date.parse(startsAt));
        }
      });
      const { url } = scope.adopt(await listening, ({ close }) => close());
      const [ruleFile, routeFile] = [
        join(place.directory, 'rules.yml'),
        join(place.directory, 'alertmanager.yml'),
      ];
      const route = { receiver: 'hook', group_by: ['team'], ...timing };
      await mkdir(place.directory);
      await writeFile(ruleFile, JSON.stringify({ groups }));
      await writeFile(
        routeFile,
        JSON.stringify({ route, receivers: [{ name: 'hook', webhook_configs: [{ url }] }] }),
      );
      const flags = ['--workers=1', `--alertmanager.config.file=${routeFile}`];
      const config = JSON.stringify({ rule_files: [ruleFile] });
      const starting = BenchCluster.start({ ...place, nodes: 3, copies: 2, flags, config });
      const cluster = scope.adopt(await starting, (started) => started.kill());
      const change = async (phase: number, status: keyof typeof notified): Promise<void> => {
        await deliver(cluster.nodes[0] as PeerProcess, samplesOf(phase, count, Number(status === 'firing')));
        const isDone = (): boolean => notified[status].size === (phase + 1) * count;
        await until(`every alert is notified as ${status}`, isDone, { intervalMs: 20 });
      };
      return {
        async phase(index) {
          const startCpu = cluster.cpuSeconds;
          await change(index, 'firing');
          const seconds = (Date.now() - foundMs) / 1000;
          await change(index, 'resolved');
          return { CPU: ((cluster.cpuSeconds - startCpu) * 1000) / count, 'time to page all': seconds };
        },
        work: async () => `${notified.firing.size} alerts fired, and ${notified.resolved.size} resolved`,
      };
    };
  },
};
