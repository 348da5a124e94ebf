import assert from 'node:assert/strict';
import { test } from 'node:test';
import { setImmediate } from 'node:timers/promises';
import { problemsCall } from '../../../actors/index.ts';
import type { PostedAlert } from '../../../alerts/rules/index.ts';
import type { Problem } from '../../../lib/base/index.ts';
import { VirtualClock } from '../../../lib/base/testing/virtual_clock.ts';
import { Labels } from '../../../lib/model/index.ts';
import type { ClusterLayout } from '../../../server/api/index.ts';
import { verdictOf } from '../verdict.ts';
import { Reporter, type ReporterDeps } from './reporter.ts';

/** Lists the alerts that node "new" sends in 20 minutes, while node "old" runs 0.10.0 and has these problems. */
const alertsBesideOldNode = (...problems: Problem[]): Promise<string[]> => alertsIn(80, problems);

/** The same for so many rounds of 15 s. The node "old" is forgotten two rounds before the end if `isForgotten`. */
async function alertsIn(rounds: number, problems: Problem[], isForgotten = false): Promise<string[]> {
  const clock = new VirtualClock();
  const members = Object.entries({ new: 10, old: 9 }).map(([id, protocolMax]) => ({
    state: 'alive',
    meta: { id, protocolMax, startedAtMs: 0 },
  }));
  const sent = new Set<string>();
  const viewWith: ReporterDeps['status']['viewWith'] = (reported) => {
    const own = [...reported].flatMap(([node, all = []]) => all.map((one) => ({ ...one, node })));
    const layout = { self: 'new', leader: 'new', version: 1, members: [], shards: [], problems: own };
    const view = layout as unknown as ClusterLayout;
    return { ...view, verdict: verdictOf({ view, nowMs: clock.nowMs() }) };
  };
  const reporter = new Reporter({
    cluster: {
      nodeId: 'new',
      members: {
        all: () => members,
        get: (id: string) => members.find(({ meta }) => meta.id === id),
        statusOf: (id: string) => (members.some(({ meta }) => meta.id === id) ? 'active' : 'forgotten'),
      },
      shards: { table: () => ({ shards: [] }), standIn: () => 'new' },
      raft: { lacksQuorum: false, keyed: () => new Map(), propose: async () => undefined },
    },
    calls: {
      async node(node: string, call: unknown) {
        if (node === 'new') return [{ problems: [], trends: [] }];
        assert.equal(call, problemsCall);
        return problems;
      },
    },
    status: { viewWith },
    disabled: [],
    ruleGroups: () => [],
    outgoing: () => ({
      externalLabels: Labels.fromRecord({}),
      relabel: (labels: Labels) => labels,
      externalUrl: '',
    }),
    async send(alerts: readonly PostedAlert[]) {
      for (const { labels, endsAt } of alerts) {
        const end = Date.parse(String(endsAt)) <= clock.nowMs() ? 'ended' : '';
        sent.add([labels['alertname'], labels['code'], labels['instance'], end].join(' ').trim());
      }
    },
    clock,
    log: { warn: ({ err }: { err: string }) => sent.add(err) },
  } as unknown as ReporterDeps);
  for (let round = 0; round < rounds; round++) {
    if (isForgotten && round === rounds - 2) members.pop();
    clock.advance(15_000);
    await setImmediate();
  }
  reporter.stop();
  return [...sent];
}

test('the problems of a node of 0.10 page', async () => {
  assert.deepEqual(
    await alertsBesideOldNode(
      { code: 'discovery_failed', severity: 'error', message: '' },
      { code: 'notifications_failing', severity: 'error', message: '' },
      { code: 'replicas_refused', severity: 'error', message: 'No node has the memory for 1 replica' },
    ),
    [
      'TorchringError discovery_failed old',
      'TorchringNotificationsFailing',
      'TorchringError replicas_refused old',
    ],
  );
});

test('the alerts of a forgotten node end at once', async () => {
  assert.deepEqual(await alertsIn(80, [{ code: 'discovery_failed', severity: 'error', message: '' }], true), [
    'TorchringError discovery_failed old',
    'TorchringError discovery_failed old ended',
  ]);
});

test('an upgrade pages nobody, also not for what only 0.10 takes for a fault', async () => {
  const paused = 'The node has too little memory for the shards, so the transfers are paused';
  assert.deepEqual(
    await alertsBesideOldNode(
      { code: 'upgrade_pending', severity: 'warning', message: '' },
      { code: 'setting_without_effect', severity: 'warning', message: 'runtime.gogc has no effect' },
      { code: 'replicas_refused', severity: 'error', message: paused },
    ),
    [],
  );
});
