/** `npm test -- alerting-simulation [--seeds N] [--first K] [--trace]`: alerting histories on virtual time. */
import { parseArgs } from 'node:util';
import { seededRandom } from '../../../../../src/lib/base/index.ts';
import { pick } from '../../../../../src/lib/base/testing/pick.ts';
import { AlertingHistory, alertingFaults } from './alerting.ts';

const { values } = parseArgs({
  options: {
    seeds: { type: 'string', default: '50' },
    first: { type: 'string', default: '1' },
    trace: { type: 'boolean', default: false },
  },
});
const faultsPerHistory = 8;
const first = Number(values.first);

for (let seed = first; seed < first + Number(values.seeds); seed++) {
  const random = seededRandom(seed);
  const history = new AlertingHistory(seed);
  const violations = await history.run(
    Array.from({ length: faultsPerHistory }, () => pick(random, alertingFaults)),
  );
  const summary = `seed ${seed}: ${violations.length === 0 ? 'passed' : 'FAILED'} ${JSON.stringify(history.incidents.counts)}`;
  process.stdout.write(
    `${[...(values.trace ? history.cluster.trace : []), summary, ...violations].join('\n')}\n`,
  );
  if (violations.length > 0) process.exitCode = 1;
}
