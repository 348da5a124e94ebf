import assert from 'node:assert/strict';
import { test } from 'node:test';
import type { Injury } from '../../simulator/faults/injuries.ts';
import { allFeatures } from '../../simulator/workload/features.ts';
import { World } from '../../simulator/world.ts';
import { drawHistory, type HistoryOptions, type HistoryResult, runHistory } from './history.ts';
import { shrink } from './shrink.ts';

/** The job `seeds` of .ci/full runs 200. */
const seeds = 4;
/** What the clients must have done with all features. */
const exercised = [
  'backups',
  'complete pushed results',
  'warned scraped results',
  'downsampled series',
  'exact totals',
  'imports',
  'deletions acknowledged',
  'deletions of scrapes',
  'spread jobs',
  'policies lifted',
  'restores',
  'writes refused',
];

async function passed(options: HistoryOptions): Promise<HistoryResult> {
  const result = await runHistory(options);
  assert.equal(
    result.violation,
    undefined,
    `${JSON.stringify(options)}\n${result.trace.slice(-40).join('\n')}`,
  );
  return result;
}

const ofThree = (seed: number, copies: number, injury: Injury): HistoryOptions => ({
  seed,
  copies,
  nodes: 3,
  shards: 8,
  targets: 3,
  rounds: Array.from({ length: 6 }, () => [injury]),
});

test(`${seeds} random combinations of features and faults agree with the model`, async () => {
  let results = 0;
  for (let seed = 1; seed <= seeds; seed++)
    results += (await passed(drawHistory(seed))).counts['results'] ?? 0;
  assert.ok(results > 5 * seeds, `only ${results} results were complete`);
});

test('a history with all features uses each of them, and replays exactly', async () => {
  const options: HistoryOptions = {
    seed: 7,
    nodes: 3,
    copies: 2,
    shards: 4,
    features: allFeatures,
    liftsPolicy: true,
    pace: { lateMs: 20, copyMs: 100, diskMs: 0 },
    rounds: [['pause'], ['drain'], ['loseDisk']],
  };
  const result = await passed(options);
  assert.deepEqual(
    exercised.filter((what) => !(what in result.counts)),
    [],
  );
  assert.deepEqual(await runHistory(options), result);
});

test('nodes lose their disks again and again', async () => {
  await passed(ofThree(4, 2, 'loseDisk'));
});

test('samples that an owner without a quorum replicated are found after that owner loses its disk', async () => {
  // The leader would usually move the shards away before their owner goes on without it.
  const flags = { 'cluster.demotion': 'false' };
  for (const seed of [2, 19]) await passed({ ...ofThree(seed, 3, 'loseAlone'), flags });
});

test('two replicas that leave the in-sync set at once do not leave a dead one as the last', async () => {
  await passed({ ...drawHistory(164), rounds: [['loseDisk', 'kill']] });
});

test('a task draws the same numbers, whatever is drawn elsewhere while it waits', async () => {
  const drawn = (others: number): Promise<number> => {
    const world = new World(1);
    const task = world.task('fault', () => Promise.resolve().then(() => world.between(0, 1)));
    for (let i = 0; i < others; i++) world.clock.after(world.between(0, 1), () => undefined);
    return task;
  };
  assert.equal(await drawn(0), await drawn(3));
});

test('a schedule shrinks to what its failure needs', async () => {
  const schedule: HistoryOptions = {
    ...drawHistory(2),
    features: allFeatures,
    rounds: [['kill'], ['cut', 'pause']],
  };
  const { features, rounds, aimed } = await shrink(
    schedule,
    async (one) => one.rounds.flat().includes('pause') && one.features?.includes('splits') === true,
  );
  assert.deepEqual([features, rounds, aimed], [['splits'], [['pause']], []]);
});
