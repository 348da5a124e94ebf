import assert from 'node:assert/strict';
import { test } from 'node:test';
import { drawHistory, type HistoryOptions, type HistoryResult, runHistory } from './history.ts';
import type { Injury } from './injuries.ts';

const seeds = 200;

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
  ...{ seed, copies, nodes: 3, shards: 8, targets: 3 },
  rounds: Array.from({ length: 6 }, () => [injury]),
});

test(`${seeds} seeded clusters of whole nodes lose nothing that was acknowledged, and scrape each target once`, async () => {
  let responses = 0;
  for (let seed = 1; seed <= seeds; seed++) responses += (await passed(drawHistory(seed))).completeAnswers;
  assert.ok(responses > 10 * seeds, `only ${responses} answers were complete: the runs prove little`);
});

test('a seed replays exactly', async () => {
  assert.deepEqual(await runHistory(drawHistory(7)), await runHistory(drawHistory(7)));
});

test('nodes lose their disks again and again', async () => {
  await passed(ofThree(4, 2, 'loseDisk'));
});

test('samples that an owner without a quorum replicated are found after that owner loses its disk', async () => {
  for (const seed of [2, 19]) await passed(ofThree(seed, 3, 'loseAlone'));
});
