/**
 * The storage part of the simulation: random histories of a shard, on a disk that fails and loses power, against plain
 * maps. Runs go in groups, each from its own seed, so that a failure of one is found again without those before it.
 */
import * as fc from 'fast-check';
import { errorText } from '../../src/lib/base/index.ts';
import { MemoryDisk } from '../../src/storage/tsdb/testing/memory_engine.ts';
import { openModelStore } from '../../src/storage/tsdb/testing/model_store.ts';
import { type Scenario, scenario } from '../../src/storage/tsdb/testing/shard_commands.ts';
import { ShardWorld } from '../../src/storage/tsdb/testing/shard_world.ts';

const groupRuns = 50;

export interface StorageSimulation {
  readonly runs: number;
  /** The first group's seed; each group has the next. */
  readonly firstSeed: number;
  /** The printed path of a failure, to run that case alone. */
  readonly path?: string | undefined;
  readonly print: (line: string) => void;
}

export interface Tally {
  readonly passed: number;
  readonly failed: number;
}

export async function simulateStorage({ runs, firstSeed, path, print }: StorageSimulation): Promise<Tally> {
  let passed = 0;
  let failed = 0;
  for (let seed = firstSeed; passed + failed < runs; seed++) {
    const numRuns = Math.min(groupRuns, runs - passed - failed);
    const settings = path === undefined ? { seed, numRuns } : { seed, numRuns, path, endOnFailure: true };
    const result = await outcomeOf(settings);
    if (!result.failed) {
      passed += numRuns;
      continue;
    }
    // The rest of the group is skipped, and counts neither way.
    passed += Math.max(0, result.numRuns - 1);
    failed++;
    print(JSON.stringify(result.counterexample?.[0]));
    print(`  storage seed ${seed}: ${errorText(result.errorInstance)}`);
    print(
      `  again: npm test -- protocols --storage-seed ${seed} --storage-path ${result.counterexamplePath}`,
    );
    if (path !== undefined) break;
  }
  return { passed, failed };
}

/** Runs a group. Without its default plugins, `fc.assert` does not throw at a failure. */
async function outcomeOf(settings: fc.Parameters<[Scenario]>): Promise<fc.RunDetails<[Scenario]>> {
  const outcome = Promise.withResolvers<fc.RunDetails<[Scenario]>>();
  const plugins = [() => ({ onAllRunsComplete: outcome.resolve })];
  await fc.assert(fc.property(scenario, runOne), { ...settings, noDefaultPlugins: true, plugins });
  return outcome.promise;
}

async function runOne(one: Scenario): Promise<void> {
  const memory = new MemoryDisk();
  const { openEngine } = memory;
  await new ShardWorld({ path: '', openEngine, memory, openStore: openModelStore }, one).run();
}
