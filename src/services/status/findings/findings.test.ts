import assert from 'node:assert/strict';
import { test } from 'node:test';
import * as fc from 'fast-check';
import { atOnce } from '../../../lib/base/index.ts';
import { findings } from './findings.ts';
import { hasLabels } from './separating_labels.ts';
import type { FleetAlert, FleetTarget, LabelSet } from './types.ts';

/** Four targets on each host, six zones in two regions, and independent versions and teams. `noise` is in percent. */
async function fleet(
  seed: number,
  size: number,
  causes: readonly LabelSet[],
  noise: number,
): Promise<FleetTarget[]> {
  return (await fc.sample(fc.noBias(fc.nat(1e9)), { seed, numRuns: size })).map((random, at) => {
    const host = at >> 2;
    const labels = {
      env: 'prod',
      instance: `h${host}:${9100 + (at % 4)}`,
      job: `j${at % 4}`,
      region: `r${host % 2}`,
      zone: `z${host % 6}`,
      version: `v${random % 7}`,
      team: `t${random % 11}`,
    };
    const isDown =
      random % 100 < noise || causes.some((cause) => hasLabels({ ...labels, __host__: `h${host}` }, cause));
    const error = `Get "http://${labels.instance}/": dial tcp ${labels.instance}: connect: connection refused`;
    return { labels, scrapePool: labels.job, health: isDown ? 'down' : 'up', lastError: isDown ? error : '' };
  });
}

const causesOf = (targets: FleetTarget[]) =>
  atOnce(findings(targets, [])).findings.map(({ labels }) => labels);
const alert = (labels: LabelSet): FleetAlert => ({
  labels,
  startsAt: '2026-01-01T07:14:00Z',
  state: 'firing',
});

const planted: Record<string, LabelSet[]> = {
  'a zone': [{ zone: 'z2' }],
  'a region': [{ region: 'r1' }],
  'a host': [{ __host__: 'h17' }],
  'a version': [{ version: 'v3' }],
  'a version of one job': [{ job: 'j1', version: 'v3' }],
  'two zones of a region': [{ zone: 'z0' }, { zone: 'z2' }],
  'a zone and a version': [{ zone: 'z2' }, { version: 'v3' }],
  'a zone and a host': [{ zone: 'z2' }, { __host__: 'h17' }],
};

for (const [name, causes] of Object.entries(planted))
  test(`${name}, and nothing else, is found among random failures`, async () => {
    for (let seed = 1; seed <= 6; seed++)
      assert.deepEqual(
        new Set(causesOf(await fleet(seed, 200 * seed + 200, causes, seed % 3))),
        new Set(causes),
        `seed ${seed}`,
      );
  });

test('random failures get no finding', async () => {
  let seed = 0;
  for (const size of [24, 60, 200, 1_000])
    for (const noise of [1, 5, 15, 40, 60, 80])
      for (let run = 0; run < 4; run++)
        assert.deepEqual(causesOf(await fleet(++seed, size, [], noise)), [], `seed ${seed}`);
});

test('a label that the healthy share explains nothing', async () => {
  const targets = (await fleet(1, 1_000, [], 30)).map((one) =>
    one.labels['job'] === 'j0' ? one : { ...one, health: 'up' },
  );
  assert.deepEqual(causesOf(targets), []);
});

test('a finding has its error and its alerts, also those without the label, and leaves the exception apart', async () => {
  const targets = await fleet(1, 240, [{ zone: 'z2' }, { instance: 'h0:9100' }], 0);
  const alerts = [
    ...targets
      .filter(({ health }) => health === 'down')
      .map(({ labels }) => alert({ ...labels, alertname: 'Down' })),
    alert({ alertname: 'Aggregated', instance: 'h2:9100' }),
    alert({ alertname: 'OfExporter', instance: 'h2:9100', pod: 'elsewhere' }),
    alert({ alertname: 'Watchdog', torchring: 'heartbeat' }),
  ];
  assert.partialDeepStrictEqual(atOnce(findings(targets, alerts, { alert: alerts[0]?.labels })), {
    findings: [
      {
        affected: 40,
        allAffected: 41,
        targets: 40,
        error: { text: 'connection refused', count: 40 },
        alertCount: 41,
        includesAlert: false,
      },
    ],
    otherTargets: { count: 1, first: [targets[0]] },
    otherAlertCount: 2,
    failingTargets: [targets[0]],
  });
});

test('the alerts of targets that are up are compared within their job', async () => {
  const targets = await fleet(1, 400, [], 0);
  const slow = targets.filter(({ labels }) => hasLabels(labels, { job: 'j1', version: 'v3' }));
  const alerts = slow.map(({ labels: { instance = '' } }) => alert({ alertname: 'Slow', instance }));
  const [finding] = atOnce(findings(targets, alerts)).findings;
  assert.deepEqual(
    [finding?.id, finding?.targets, finding?.alertCount],
    ['Slow version v3', slow.length, slow.length],
  );
});

test('without a healthy target, no label is blamed', async () =>
  assert.deepEqual(causesOf(await fleet(1, 40, [], 100)), [{}]));
