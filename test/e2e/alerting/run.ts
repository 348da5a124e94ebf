/** `npm test -- alerting [--rounds N] [--seed N]`: five real nodes through rounds of faults. Partitions need Linux. */
import { parseArgs } from 'node:util';
import { enterOwnNetwork, SeparateNetworks } from '../../stress/replication/network.ts';
import { type Fault, faults, runRounds } from './rounds.ts';

const { values } = parseArgs({
  options: { rounds: { type: 'string', default: '30' }, seed: { type: 'string', default: '1' } },
});
const nodes = 5;
const report = (line: string): void => void process.stdout.write(`${new Date().toISOString()} ${line}\n`);

const canPartition = enterOwnNetwork();
if (!canPartition) report('Network namespaces are not permitted here, so partitions are left out.');
const possible = faults.filter((fault) => canPartition || (fault !== 'partition' && fault !== 'oneWay'));
const chosen = Array.from(
  { length: Number(values.rounds) },
  (_, round) => possible[round % possible.length] as Fault,
);
const networks = canPartition
  ? await SeparateNetworks.create(nodes + chosen.filter((fault) => fault === 'join').length)
  : undefined;
const { incidents, logs } = await runRounds({
  nodes,
  groups: 6,
  seed: Number(values.seed),
  faults: chosen,
  faultMs: [8_000, 25_000],
  networks,
  report,
});
networks?.close();
for (const violation of incidents.violations) report(violation);
report(`${JSON.stringify(incidents.counts)}, ${incidents.violations.length} violations`);
if (incidents.violations.length > 0) {
  process.stderr.write(`${logs}\n`);
  process.exitCode = 1;
}
