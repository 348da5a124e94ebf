import assert from 'node:assert/strict';
import { test } from 'node:test';
import { ThreadReadings } from '../../../actors/index.ts';
import { Gauge, type Problem, problemKinds, Registry } from '../../../lib/base/index.ts';
import { VirtualClock } from '../../../lib/base/testing/virtual_clock.ts';
import type { ClusterLayout, ClusterMemberView } from '../../../server/api/index.ts';
import { verdictOf } from '../verdict.ts';
import { AlertStates } from './alert_states.ts';
import { conditionsOf, watchedMetrics } from './conditions.ts';
import { noStarts, startsAfter } from './starts.ts';

const gibibyte = 2 ** 30;
const member = (id: string, changes: Partial<ClusterMemberView> = {}): ClusterMemberView =>
  ({
    id,
    state: 'alive',
    status: 'active',
    role: 'node',
    since: '2026-01-01',
    ...changes,
  }) as ClusterMemberView;
const withC = (changes: Partial<ClusterMemberView>) => ({
  members: [member('a'), member('b'), member('c', changes)],
});
const shardOn = (...inSync: string[]) => ({
  shards: [{ shard: 0, owner: 'a', epoch: 1, holders: ['a'], replicas: ['a', 'b'], inSync }],
});
const reported = (code: Problem['code'], severity: Problem['severity']) => ({
  problems: [{ node: 'b', code, severity, message: 'of a tenant' }],
});

const timeOf = (minute: number): string => new Date(minute * 60_000).toISOString();
/** The nodes restart in turn, one every eight minutes. */
const afterRestarts = (minute: number, count: number) => ({
  members: ['a', 'b', 'c'].map((id, at) => {
    const turns = [at, at + 3].filter((turn) => turn < count && 8 * turn <= minute);
    return member(id, { since: timeOf(8 * (turns.at(-1) ?? -99)) });
  }),
});
/** Node c crashes every eight minutes, and is back after one. */
const crashing = (minute: number) => ({
  members: [
    ...['a', 'b'].map((id) => member(id, { since: timeOf(-99) })),
    member('c', { since: timeOf(minute - (minute % 8)), state: minute % 8 === 7 ? 'dead' : 'alive' }),
  ],
});

interface Minute {
  readonly view?: Partial<ClusterLayout>;
  /** The metrics of node a. */
  readonly metrics?: Readonly<Record<string, number>>;
  readonly labels?: Readonly<Record<string, string>>;
  /** No node asks for readings, as while a takeover waits. */
  readonly isSkipped?: boolean;
}

/** Runs a round each minute. Lists each alert's labels with the minute in which it fires, and that in which it ends. */
async function alertsOf(minutes: number, at: (minute: number) => Minute): Promise<string[]> {
  const [clock, registry, states] = [new VirtualClock(), new Registry(), new AlertStates()];
  const readings = new ThreadReadings({ clock, registry });
  const found = new Map<string, string>();
  for (let minute = 0; minute <= minutes; minute++) {
    const { view: changes, metrics = {}, labels = {}, isSkipped } = at(minute);
    if (isSkipped) {
      await clock.advance(60_000);
      continue;
    }
    registry.clear();
    for (const [name, value] of Object.entries(metrics))
      new Gauge({ name, help: name, labelNames: Object.keys(labels), registers: [registry] }).set(
        labels,
        value,
      );
    const controlGroup = { id: 'g', term: 1, voters: ['a', 'b', 'c'] };
    const healthy = { self: 'a', leader: 'a', version: 1, controlGroup, ...withC({}), ...shardOn('a', 'b') };
    const [view, nowMs] = [{ ...healthy, ...changes } as ClusterLayout, minute * 60_000];
    states.starts = startsAfter(states.starts, view.members, nowMs);
    const conditions = conditionsOf({
      view: { ...view, verdict: verdictOf({ view, nowMs }) },
      trends: new Map([['a', (await readings.read(watchedMetrics)).trends]]),
      fullOwners: [],
      starts: states.starts,
    });
    const round = { nowMs, awakeSinceMs: 0, mayFire: true, isSettled: () => true, isLeftToRule: () => false };
    const { firing, ended } = states.step(conditions, round);
    for (const alert of [...firing, ...ended]) {
      const { job: _, severity: __, ...rest } = alert.labels;
      const name = Object.values(rest).join(' ').replace('Torchring', '');
      const text = found.getOrInsert(name, `${name} ${minute}`);
      if (ended.includes(alert)) found.set(name, `${text}-${minute}`);
      assert.doesNotMatch(JSON.stringify(alert), /of a tenant/);
    }
    await clock.advance(60_000);
  }
  return [...found.values()];
}

test('every error of a node pages after two minutes, unless its code has its own alert, and no note does', async () => {
  const others = [];
  for (const code of Object.keys(problemKinds) as Problem['code'][]) {
    const alerts = await alertsOf(2, () => ({ view: reported(code, 'error') }));
    if (alerts.join() !== `Error ${code} b 2`) others.push(code);
    assert.deepEqual(await alertsOf(15, () => ({ view: reported(code, 'note') })), []);
  }
  assert.deepEqual(others.sort(), [
    ...[
      'bucket_unavailable',
      'certificate_expiring',
      'cpu_short',
      'disk_slow',
      'network_slow',
      'no_leader',
      'no_quorum',
    ],
    ...['node_demoted', 'node_down', 'node_slow', 'notifications_failing', 'overloaded', 'reload_failed'],
    ...['rules_failing', 'shadow_mismatch'],
  ]);
});

test('a cluster that was told to run without a secret pages nobody', async () => {
  assert.deepEqual(await alertsOf(20, () => ({ view: reported('cluster_unauthenticated', 'warning') })), []);
});

test('the alert for a full disk gives the reasons of the disks, and only names the other errors', () => {
  const problems = [
    { node: 'a', code: 'disk_full', severity: 'error', message: 'No space left' },
    ...reported('discovery_failed', 'error').problems,
  ];
  const layout = { self: 'a', leader: 'a', version: 1, problems, ...withC({}), ...shardOn('a', 'b') };
  const view = layout as unknown as ClusterLayout;
  const verdict = verdictOf({ view, nowMs: 0 });
  const [{ description = '' } = {}] = conditionsOf({
    view: { ...view, verdict },
    trends: new Map(),
    fullOwners: ['a'],
    starts: noStarts,
  });
  assert.match(description, /^disk_full a: No space left.*\ndiscovery_failed b: Service discovery failing/);
  assert.doesNotMatch(description, /of a tenant/);
});

const cases: readonly [what: string, minutes: number, at: (minute: number) => Minute, expected: string[]][] =
  [
    ['a warning', 20, () => ({ view: reported('clock_offset', 'warning') }), ['Warning clock_offset 15']],
    ['an overload', 2, () => ({ view: reported('overloaded', 'warning') }), ['Overloaded overloaded 1']],
    [
      'an overload that leaves targets unscraped',
      2,
      () => ({ view: reported('overloaded', 'error') }),
      ['Overloaded overloaded 1', 'Error overloaded b 2'],
    ],
    [
      'a switch from shadow mode that stops after two nodes',
      30,
      (minute) => ({ view: { ...reported('shadow_mismatch', 'error'), ...afterRestarts(minute, 2) } }),
      ['Error shadow_mismatch b 23'],
    ],
    [
      'a change of the secret that stops before the last of its six restarts',
      50,
      (minute) => ({ view: { ...reported('previous_secret', 'warning'), ...afterRestarts(minute, 5) } }),
      ['Warning previous_secret 47'],
    ],
    [
      'a node that keeps crashing while samples are refused and rules fail',
      90,
      (minute) => ({
        view: crashing(minute),
        metrics: {
          torchring_tsdb_limited_samples_total: minute,
          torchring_rule_evaluations_held_total: minute,
        },
      }),
      ['RulesFailing 11', 'SamplesRefused 16', 'NodeCrashing c 24'],
    ],
    [
      'a node that keeps crashing while the configurations differ',
      90,
      (minute) => ({ view: { ...reported('config_mismatch', 'warning'), ...crashing(minute) } }),
      ['NodeCrashing c 24', 'Warning config_mismatch 31'],
    ],
    [
      'a node that stops crashing',
      90,
      (minute) => ({ view: crashing(Math.min(minute, 24)) }),
      ['NodeCrashing c 24-68'],
    ],
    [
      'a node that is stopped and started many times',
      60,
      (minute) => ({
        view: withC({ since: timeOf(minute - (minute % 8)), state: minute % 8 === 7 ? 'left' : 'alive' }),
      }),
      [],
    ],
    [
      'a rollout during which rules fail',
      30,
      (minute) => ({
        view: afterRestarts(minute, 3),
        metrics: { torchring_rule_evaluations_held_total: Math.min(minute, 18) },
      }),
      [],
    ],
    [
      'a takeover hours after a crash and a failed compaction, and then another crash',
      330,
      (minute) => ({
        isSkipped: minute < 300,
        metrics: {
          torchring_thread_restarts_total: minute < 310 ? 1 : 2,
          prometheus_tsdb_compactions_failed_total: 1,
        },
      }),
      ['WorkerCrashed a 310-325'],
    ],
    [
      'a crash before the first reading of a new node',
      2,
      (minute) => ({ isSkipped: minute < 1, metrics: { torchring_thread_restarts_total: 1 } }),
      ['WorkerCrashed a 1'],
    ],
    [
      'an old certificate',
      20,
      () => ({ view: reported('certificate_expiring', 'warning') }),
      ['CertificateExpiring b 5'],
    ],
    [
      'a bucket that is down',
      20,
      () => ({ view: reported('bucket_unavailable', 'warning') }),
      ['BucketUnavailable 10'],
    ],
    ['a running takeover', 60, () => ({ view: reported('takeover_running', 'warning') }), []],
    [
      'an upgrade that rests',
      1440,
      () => ({ view: reported('upgrade_pending', 'warning') }),
      ['Warning upgrade_pending 1440'],
    ],
    [
      'a rollout that stops after an hour',
      80,
      (minute) => ({
        view: {
          ...reported('settings_mismatch', 'warning'),
          ...withC({ since: `2027-0${Math.min(6, Math.floor(minute / 10))}` }),
        },
      }),
      ['Warning settings_mismatch 75'],
    ],
    [
      'a dead node',
      30,
      () => ({ view: withC({ state: 'dead' }) }),
      ['NodeDown node_down c 2', 'TwoNodes 30'],
    ],
    ['maintenance', 60, () => ({ view: withC({ state: 'dead', maintenanceUntil: '2030' }) }), []],
    ['a replica that stays behind', 30, () => ({ view: shardOn('a') }), ['ReplicasOutOfSync 30']],
    ['a paused move for balance', 90, () => ({ view: shardOn('a', 'c') }), []],
    [
      'a drain that stops moving data',
      90,
      (minute) => ({
        view: { ...shardOn('a', 'c'), ...withC({ status: 'draining' }) },
        metrics: { torchring_replication_sync_bytes_total: Math.min(minute, 40) },
      }),
      ['ReplicasOutOfSync 80'],
    ],
    ['too few nodes', 60, () => ({ metrics: { torchring_cluster_nodes_needed: 4 } }), ['NeedsNodes 60']],
    [
      'a crash of a worker and a failed compaction',
      200,
      (minute) => ({
        metrics: {
          torchring_thread_restarts_total: Number(minute >= 3),
          prometheus_tsdb_compactions_failed_total: Number(minute >= 5),
        },
      }),
      ['WorkerCrashed a 3-18', 'CompactionFailing a 5-185'],
    ],
    [
      'refused samples and failing rules',
      40,
      (minute) => ({
        metrics: {
          torchring_tsdb_limited_samples_total: Math.min(minute, 20),
          torchring_rule_evaluations_held_total: Math.min(minute, 20),
        },
      }),
      ['RulesFailing 11-25', 'SamplesRefused 16-25'],
    ],
    [
      'a failed notification after a cancelled one',
      30,
      (minute) => ({
        metrics: { alertmanager_notifications_failed_total: 1 },
        labels: { integration: 'email', reason: minute < 5 ? 'contextCanceled' : 'other' },
      }),
      ['NotificationsFailing email 5-20'],
    ],
    [
      'memory that rises above 80%',
      30,
      (minute) => ({
        metrics: { process_resident_memory_bytes: 75 + minute, torchring_memory_limit_bytes: 100 },
      }),
      ['MemoryHigh a 21'],
    ],
    [
      'a disk that is almost full',
      20,
      () => ({ metrics: { torchring_tsdb_disk_free_bytes: 1e9 } }),
      ['DiskFillingUp a 15'],
    ],
    ...[30, 100].map((hours): (typeof cases)[number] => [
      `a disk that fills in ${hours} hours`,
      400,
      (minute) => ({ metrics: { torchring_tsdb_disk_free_bytes: (hours - (minute + 1) / 60) * gibibyte } }),
      hours === 30 ? ['DiskFillingUp a 375'] : [],
    ]),
    [
      'a backlog that stays',
      420,
      () => ({ metrics: { torchring_bucket_pending_bytes: 9 } }),
      ['BucketBacklog a 420'],
    ],
    [
      'a backlog that shrinks',
      500,
      (minute) => ({ metrics: { torchring_bucket_pending_bytes: 999 - minute } }),
      [],
    ],
  ];

for (const [what, minutes, at, expected] of cases)
  test(`${what} fires [${expected}]`, async () => assert.deepEqual(await alertsOf(minutes, at), expected));
