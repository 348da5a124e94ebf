/**
 * The memory of the three nodes of `torchring local`, on two cores and on sixteen. The cores are imitated, which is enough for
 * the defaults that follow from them. Linux only.
 */
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { fileURLToPath } from 'node:url';
import { freePortRange } from '../../src/lib/base/testing/ports.ts';
import { until } from '../../src/lib/base/testing/until.ts';
import { Child } from '../../test/harness/child.ts';
import type { Figure } from '../figure.ts';
import { usageOf } from '../peers/process.ts';

const program = fileURLToPath(new URL('../../bin/torchring', import.meta.url));
/** A second worker adds about a sixth to a node, and a third would pass this. */
const ratioMax = 1.2;
/** Six rounds of scrapes and rules. */
const runMs = 30_000;

async function residentMegabytes(root: string, cores: number): Promise<number> {
  const [data, preload] = [join(root, `data-${cores}`), join(root, `cores-${cores}.cjs`)];
  writeFileSync(
    preload,
    `require('node:os').availableParallelism = () => ${cores}; require('node:module').syncBuiltinESMExports();`,
  );
  const words = [program, 'local', `--base-port=${await freePortRange()}`, `--data=${data}`];
  const environment = { NODE_OPTIONS: `--require=${preload}` };
  const local = new Child('local', words, `${data}.log`, { environment });
  local.start();
  try {
    await until('the cluster is up', async () => local.logTail().includes('Ctrl-C') || undefined);
    await sleep(runMs);
    const pids = [1, 2, 3].map((node) => Number(readFileSync(join(data, `node-${node}.pid`), 'utf8')));
    return pids.reduce((sum, pid) => sum + usageOf(pid).residentBytes, 0) / 1e6;
  } finally {
    await local.stop();
  }
}

export default async function* local(): AsyncGenerator<Figure> {
  const root = mkdtempSync(join(tmpdir(), 'torchring-local-'));
  try {
    const few = await residentMegabytes(root, 2);
    yield { figure: 'resident, 2 cores', value: few, unit: 'MB' };
    const many = await residentMegabytes(root, 16);
    yield { figure: 'resident, 16 cores', value: many, unit: 'MB' };
    yield { figure: '16 cores beside 2', value: many / few, unit: 'times', max: ratioMax };
  } finally {
    rmSync(root, { recursive: true, force: true });
  }
}
