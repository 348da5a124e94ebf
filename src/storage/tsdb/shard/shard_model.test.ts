/**
 * Compares a shard with a naive model under any order and overlap of appends, flushes, compactions, deletions,
 * retention, handoffs, copies, interruptions and restarts.
 */
import { test } from 'node:test';
import * as fc from 'fast-check';
import { MemoryDisk } from '../testing/memory_engine.ts';
import { openModelStore } from '../testing/model_store.ts';
import { type Scenario, scenario } from '../testing/shard_commands.ts';
import { ShardWorld } from '../testing/shard_world.ts';
import { testedEngines } from '../testing/tested_engines.ts';

const memoryRuns = Number(process.env['TORCHRING_MODEL_RUNS'] ?? 120);
/** Fewer: a real disk's engine takes milliseconds to open. */
const diskRuns: number = Math.ceil(memoryRuns / 20);

for (const { name, skip, withFolder } of testedEngines) {
  const isMemory = name === 'memory';
  test(`${name}: a shard holds what plain maps hold`, { skip }, async () => {
    const run = async (one: Scenario): Promise<void> => {
      if (isMemory) {
        const memory = new MemoryDisk();
        const { openEngine } = memory;
        return new ShardWorld({ path: '', openEngine, memory, openStore: openModelStore }, one).run();
      }
      await withFolder((path, openEngine) =>
        new ShardWorld({ path, openEngine, memory: undefined, openStore: openModelStore }, one).run(),
      );
    };
    await fc.assert(fc.property(scenario, run), { numRuns: isMemory ? memoryRuns : diskRuns });
  });
}

test('a block that is received after a failed flush still wins its conflicts after a restart', async () => {
  const query = { matchers: [], from: 100, to: 0, label: '__name__' };
  for (let writes = 0; writes < 8; writes++) {
    const commands = [
      { kind: 'scrapes', shard: 0, count: 8, ticks: 3, mask: 1, value: 0, epoch: 1_000 },
      { kind: 'fullDisk', writes, change: { kind: 'flushHead', shard: 0 }, end: 'recover' },
      {
        kind: 'receive',
        shard: 0,
        parts: [{ epoch: 2_000, samples: [{ series: 0, back: 21, value: 2, start: 0 }] }],
      },
      { kind: 'reopen' },
    ] as const;
    const limits = { outOfOrderWindowMs: 0, retentionMs: 1e9, retentionBytes: 0 };
    const one: Scenario = {
      ...limits,
      fsync: 'always',
      commands: commands.map((command) => [command, query]),
    };
    const memory = new MemoryDisk();
    await new ShardWorld(
      { path: '', openEngine: memory.openEngine, memory, openStore: openModelStore },
      one,
    ).run();
  }
});
