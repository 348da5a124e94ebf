/** `npm test -- sick [--seeds N] [--first K] [--traces DIR]`. `--seed S` runs one history and prints all that happened. */
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { parseArgs } from 'node:util';
import { drawSickness, SickHistory } from './sick_history.ts';

const { values } = parseArgs({
  options: {
    seeds: { type: 'string', default: '100' },
    first: { type: 'string', default: '1' },
    seed: { type: 'string' },
    traces: { type: 'string' },
  },
});
const first = Number(values.seed ?? values.first);
const count = values.seed === undefined ? Number(values.seeds) : 1;
const print = (line: string): void => void process.stdout.write(`${line}\n`);

let failed = 0;
for (let seed = first; seed < first + count; seed++) {
  const options = drawSickness(seed);
  const history = new SickHistory(options);
  const violation = await history.run();
  const trace = history.cluster.trace.join('\n');
  if (values.seed !== undefined) print(trace);
  if (violation === undefined) continue;
  failed++;
  if (values.traces !== undefined) writeFileSync(join(values.traces, `${seed}.log`), trace);
  print(`${Object.entries(options).flat().join(' ')}: ${violation}`);
}
print(`${count - failed} passed, ${failed} failed`);
process.exitCode = failed === 0 ? 0 : 1;
