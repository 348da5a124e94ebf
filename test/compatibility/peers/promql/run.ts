/**
 * `node test/compatibility/peers/promql/run.ts [--queries N] [--seed N] [--late-names] [--nodes N [--churn]]`: random queries to the real
 * Prometheus of TORCHRING_PEERS_DIR and to our engine, in their long form; with nodes also to each node of a cluster of so many;
 * with churn one more joins it meanwhile, and one is killed.
 */
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { parseArgs } from 'node:util';
import { startProcess } from '../../../../bench/peers/process.ts';
import { freePorts } from '../../../../src/lib/base/testing/peer.ts';
import { startCluster } from '../../../harness/nodes.ts';
import { churn } from './churn.ts';
import { compareRandom } from './compare_random.ts';
import { clusterFlags, emptyReceiver } from './receiver.ts';

const { values } = parseArgs({
  options: {
    queries: { type: 'string', default: '10000' },
    seed: { type: 'string', default: '1' },
    'late-names': { type: 'boolean', default: false },
    nodes: { type: 'string', default: '0' },
    churn: { type: 'boolean', default: false },
  },
});
const print = (line: string): void => void process.stdout.write(`${line}\n`);
const delayedNameRemoval = values['late-names'];
const directory = mkdtempSync(join(tmpdir(), 'torchring-peers-'));
const [port = 0] = await freePorts(1);
const real = await startProcess({
  program: 'prometheus',
  flags: [
    `--web.listen-address=127.0.0.1:${port}`,
    ...emptyReceiver(directory, delayedNameRemoval ? ['promql-delayed-name-removal'] : []),
  ],
  port,
  readyPath: '/-/ready',
  logFile: join(directory, 'log'),
});
const cleanups: (() => unknown)[] = [];

const context = { after: (cleanup: () => unknown): void => void cleanups.push(cleanup) };
const flags = clusterFlags(delayedNameRemoval ? ['promql-delayed-name-removal'] : []);
const configFile = join(directory, 'cluster.yml');
writeFileSync(configFile, 'global: {}\n');

try {
  const queries = Number(values.queries);
  const options = { seed: Number(values.seed), queries, delayedNameRemoval };
  const count = Number(values.nodes);
  const nodes = count === 0 ? [] : await startCluster(context, count, configFile, flags);
  const { differences, ...result } = await compareRandom(real.url, {
    ...options,
    nodes: nodes.map(({ url }) => url),
    ...(values.churn ? { living: churn(context, nodes, { configFile, flags, queries }) } : {}),
    report: (asked, found) => print(`${asked} queries, ${found} differences`),
  });
  for (const { query, request, what } of differences) print(`${query}\n  ${request}\n  ${what}`);
  print(JSON.stringify({ ...options, ...result, differences: differences.length }));
  if (differences.length > 0) process.exitCode = 1;
} finally {
  await real.stop();
  for (const cleanup of cleanups.toReversed()) await cleanup();
  rmSync(directory, { recursive: true, force: true });
}
