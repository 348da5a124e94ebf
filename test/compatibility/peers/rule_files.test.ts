/** Rule files come and go beside a held alert, at a real Prometheus and at a cluster of ours. */
import assert from 'node:assert/strict';
import { rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { test } from 'node:test';
import type { RuleGroupView } from '../../../src/alerts/rules/index.ts';
import { freePorts } from '../../../src/lib/base/testing/ports.ts';
import { until } from '../../../src/lib/base/testing/until.ts';
import { startCluster, testDirectory } from '../../harness/nodes.ts';
import { api } from './compare.ts';
import { skipWithoutPeers, startReal } from './programs.ts';

const general = (rule: object): string => JSON.stringify({ groups: [{ name: 'general', rules: [rule] }] });

/** The active alerts once there are so many groups, all evaluated after `sinceMs`, and one alert is held. */
function heldAlerts(url: string, groupCount: number, sinceMs: number): Promise<unknown> {
  return until(`${groupCount} groups and a held alert at ${url}`, async () => {
    const { groups } = (await api(url, 'rules')).data as { groups: RuleGroupView[] };
    const isEvaluated = groups.every(({ lastEvaluation }) => Date.parse(lastEvaluation) > sinceMs);
    const alerts = groups
      .flatMap(({ rules }) => rules)
      .flatMap((rule) => ('alerts' in rule ? (rule.alerts ?? []) : []));
    const isHeld = alerts.some(({ keepFiringSince }) => keepFiringSince !== undefined);
    return groups.length === groupCount && isEvaluated && isHeld ? alerts : undefined;
  });
}

test('a second group of its name does not change a held alert, as at a real Prometheus', {
  skip: skipWithoutPeers,
}, async (context) => {
  const directory = testDirectory(context);
  const [config, second] = [join(directory, 'prometheus.yml'), join(directory, 'b.rules')];
  writeFileSync(config, "global: {evaluation_interval: 1s}\nrule_files: ['*.rules']\n");
  // It fires once, and then only `keep_firing_for` holds it.
  const held = { alert: 'Held', expr: 'absent(ALERTS{alertname="Held"})', keep_firing_for: '1h' };
  writeFileSync(join(directory, 'a.rules'), general(held));
  const [port] = (await freePorts(1)) as [number];
  const lifecycle = '--web.enable-lifecycle';
  const flags = [`--config.file=${config}`, `--storage.tsdb.path=${directory}/tsdb`, lifecycle];
  const real = await startReal(context, 'prometheus', port, flags);
  const all = [real, ...(await startCluster(context, 3, config, [lifecycle]))];
  const observe = (groups: number): Promise<unknown[]> => {
    const sinceMs = Date.now();
    return Promise.all(all.map(({ url }) => heldAlerts(url, groups, sinceMs)));
  };
  const reload = async (): Promise<void> => {
    for (const { url } of all) assert.ok((await fetch(`${url}/-/reload`, { method: 'POST' })).ok);
  };

  const before = await observe(1);
  writeFileSync(second, general({ alert: 'Held', expr: 'vector(1) < 0' }));
  await reload();
  assert.deepEqual(await observe(2), before);
  rmSync(second);
  await reload();
  assert.deepEqual(await observe(1), before);
});
