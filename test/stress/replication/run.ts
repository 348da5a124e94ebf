/**
 * `npm test -- replication [--rounds N] [--nodes N] [--witness] [--seed N] [--injury NAME]`: the torture test in its long
 * form. The witness is one node more.
 */
import { parseArgs } from 'node:util';
import { enterOwnNetwork } from './network.ts';
import { type Injury, injuries, partitions, torture } from './torture.ts';

const { values } = parseArgs({
  options: {
    rounds: { type: 'string', default: '20' },
    nodes: { type: 'string', default: '3' },
    witness: { type: 'boolean', default: false },
    seed: { type: 'string', default: '1' },
    injury: { type: 'string', default: 'all' },
  },
});
const [rounds, nodes, seed] = [Number(values.rounds), Number(values.nodes), Number(values.seed)];
/** Promised: no target is missing for longer. */
const missingMsMax = 15_000;
const print = (text: string): void => void process.stdout.write(`${text}\n`);

function chosenInjuries(): readonly Injury[] {
  const chosen = injuries.filter((name) => values.injury === 'all' || values.injury === name);
  if (!chosen.some((name) => name === 'burst' || partitions.includes(name)) || enterOwnNetwork())
    return chosen;
  print('No network of its own is permitted here: no node is cut off.');
  return chosen.filter((name) => !partitions.includes(name));
}

const chosen = chosenInjuries();
if (chosen.length === 0 || !(rounds >= 1) || !(nodes >= 2) || !Number.isSafeInteger(seed)) {
  process.stderr.write(
    `usage: node test/stress/replication/run.ts --rounds N --nodes N --witness --seed N --injury ${injuries.join('|')}|all\n`,
  );
  process.exitCode = 2;
} else {
  const missingMs = await torture({
    nodes: values.witness ? nodes + 1 : nodes,
    hasWitness: values.witness,
    seed,
    injuries: Array.from({ length: rounds }, (_, round) => chosen[round % chosen.length] as Injury),
    report: print,
  });
  print(`${rounds} rounds passed, no target was missing for longer than ${(missingMs / 1000).toFixed(1)} s`);
  if (missingMs > missingMsMax) {
    print('That is longer than promised.');
    process.exitCode = 1;
  }
}
