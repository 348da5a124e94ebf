import assert from 'node:assert/strict';
import { test } from 'node:test';
import type { Load } from '../../bench/release/support/load.ts';
import { judge, type Outcome } from '../../bench/release/support/trial.ts';

interface Behaviour {
  /** A phase's result in each run. The last applies to further runs. */
  readonly costs: readonly number[];
  readonly work?: string;
  readonly failsIn?: number;
}

/** Judges the first of the builds. `turns` has the name of each build as it runs a phase. */
async function judged(builds: Record<string, Behaviour>): Promise<Outcome & { turns: string[] }> {
  const turns: string[] = [];
  let [runs, running] = [0, 0];
  const load: Load = {
    measures: { CPU: { unit: 's' } },
    warmUpPhases: 8,
    async prepare() {
      const run = runs++;
      return async ({ program, scope }) => {
        const { costs, work = 'all', failsIn } = builds[program] as Behaviour;
        running++;
        scope.defer(() => void running--);
        return {
          async phase(index) {
            if (index === failsIn) throw new Error('a write was refused');
            turns.push(program);
            return { CPU: index < load.warmUpPhases ? 1000 : (costs[run] ?? (costs.at(-1) as number)) };
          },
          work: async () => work,
        };
      };
    },
  };
  const [subject, ...baselines] = Object.keys(builds).map((name) => ({ name, program: name }));
  const outcome = await judge(load, 1, [subject ?? assert.fail(), ...baselines], () => undefined);
  assert.equal(running, 0);
  return { ...outcome, turns };
}

const verdicts = ({ rows }: Outcome): string[] => rows.map((row) => `${row.baseline.name} ${row.verdict}`);

test('builds take turns in a rotating order, and the warm-up is not measured', async () => {
  const outcome = await judged({ a: { costs: [1] }, b: { costs: [2] } });
  assert.equal(outcome.turns.join(''), `${'abba'.repeat(7)}ab`);
  assert.deepEqual(verdicts(outcome), ['b better']);
});

test('a loss counts only if a second run repeats it', async () => {
  const outcome = await judged({
    a: { costs: [2] },
    b: { costs: [1] },
    c: { costs: [1, 2] },
    d: { costs: [2] },
  });
  assert.deepEqual(verdicts(outcome), ['b worse', 'c worse once', 'd same']);
  assert.equal(outcome.turns.filter((name) => name === 'd').length, 15);
});

test('a build that fails or does other work is not compared, and the others still are', async () => {
  const costs = [1];
  const outcome = await judged({
    a: { costs },
    b: { costs, failsIn: 9 },
    c: { costs, work: 'half' },
    d: { costs },
  });
  assert.deepEqual(verdicts(outcome), ['d same']);
  assert.deepEqual(
    outcome.failures.map(({ reason }) => reason),
    ['b failed: a write was refused', 'all, but c: half'],
  );
});
