import assert from 'node:assert/strict';
import { test } from 'node:test';
import type { RuleGroupConfig } from '../../alerts/rules/index.ts';
import type { NodeCapacityView } from '../../server/api/index.ts';
import { missingRules, neededBytes, roomBytes, TargetComparison } from './obstacles.ts';

test('a target is in the way until it has once been up here or down there', () => {
  const comparison = new TargetComparison();
  const obstacles = (there: string, here: string): string[] =>
    comparison.obstacles(
      [{ scrapePool: 'node', job: 'node', instance: 'localhost:9100', health: there }],
      [{ scrapePool: 'node', labels: { instance: 'localhost:9100' }, health: here }],
      0,
    );
  assert.deepEqual(obstacles('up', 'unknown'), []);
  assert.deepEqual(obstacles('up', 'down'), [
    'Prometheus scrapes targets that are down here: localhost:9100 (node)',
  ]);
  assert.deepEqual(obstacles('down', 'down'), []);
  assert.deepEqual(obstacles('up', 'down'), []);
});

test('a job stays missing while a restarted Prometheus lists no targets', () => {
  const comparison = new TargetComparison();
  const missing = ['Prometheus scrapes jobs that have no target here: node'];
  assert.deepEqual(
    comparison.obstacles([{ scrapePool: 'node', job: 'node', instance: 'a', health: 'up' }], [], 0),
    missing,
  );
  assert.deepEqual(comparison.obstacles([], [], 60_000), missing);
  assert.deepEqual(comparison.obstacles([], [], 180_000), []);
});

test('a target with another instance label is in the way until Prometheus drops it', () => {
  const comparison = new TargetComparison();
  const theirs = (instance: string) => [{ scrapePool: 'node', job: 'node', instance, health: 'up' }];
  const own = [{ scrapePool: 'node', labels: { instance: 'host:9100' }, health: 'up' }];
  assert.match(comparison.obstacles(theirs('localhost:9100'), own, 0).join(), /missing here.*localhost:9100/);
  assert.deepEqual(comparison.obstacles(theirs('host:9100'), own, 1), []);
});

test('a rule is missing although another file has a group of that name', () => {
  const groups = [{ name: 'alerts', rules: [{ alert: 'Down', record: '' }] }] as unknown as RuleGroupConfig[];
  const rules = [
    { group: 'disks', name: 'Down' },
    { group: 'alerts', name: 'Down' },
    { group: 'alerts', name: 'Full' },
  ];
  assert.deepEqual(missingRules({ rules }, { groups }), [
    'Prometheus has rules that the cluster lacks: Down (disks), Full (alerts)',
  ]);
});

test('the room is that of the fullest node, for its share of the replicas', () => {
  const node = (replicas: number, diskBytes: number) =>
    ({ now: { replicas, diskBytes, diskLimitBytes: 1000 } }) as NodeCapacityView;
  const nodes = [node(16, 100), node(8, 800), node(0, 1000)];
  assert.equal(roomBytes({ nodes }, 32), 400);
  assert.equal(roomBytes({ nodes }, 32, 850), 200);
});

test('only the missing history within the retention needs room', () => {
  const size = { bytes: 1000, oldestMs: 0 };
  assert.equal(neededBytes(size, { minMs: 0, maxMs: 100 }, 0, 100), 1000);
  assert.equal(neededBytes(size, { minMs: 0, maxMs: 80 }, 50, 100), 300);
  assert.equal(neededBytes(size, { minMs: 0, maxMs: 40 }, 50, 100), 0);
});
