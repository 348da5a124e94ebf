/** Wall time and resident memory in situations that tests set up, each against its limit. Needs an idle machine. */
import { execFile } from 'node:child_process';
import { promisify } from 'node:util';
import type { Figure } from '../figure.ts';

/** By test file, and by the name that it passes to `reportFigure`. */
const limits: Readonly<Record<string, Readonly<Record<string, readonly [max: number, unit: string]>>>> = {
  'src/lib/runtime/threads/threads.test.ts': {
    'graceful stop of workers': [4_000, 'ms'],
    'forced stop of a worker': [4_000, 'ms'],
    'timer delay beside a blocked worker': [50, 'ms'],
  },
  'src/collect/scrape/exposition/fuzz.test.ts': { 'growth under malformed scrapes': [200, 'MiB'] },
  'src/cluster/cluster_node.test.ts': { 'new shard table after a leader dies': [10_000, 'ms'] },
  'test/e2e/cluster/cluster.test.ts': { 'new leader after a kill': [15_000, 'ms'] },
  'test/e2e/node/processes.test.ts': { 'query beside a hung node': [4_000, 'ms'] },
  // Uncounted, each query takes 180 MiB or more. The limit leaves room for the garbage of earlier ones.
  'test/e2e/limits/memory.test.ts': { 'growth under refused queries': [170, 'MiB'] },
  'test/stress/fuzz/http/fuzz.test.ts': { 'peak under malformed requests': [1_200, 'MB'] },
};

export default async function* budgets(): AsyncGenerator<Figure> {
  const env = { ...process.env, TORCHRING_REPORT_FIGURES: '1' };
  for (const [file, figures] of Object.entries(limits)) {
    if (!file.includes(process.env['TORCHRING_BENCH_ONLY'] ?? '')) continue;
    const { stderr } = await promisify(execFile)(process.execPath, [file], { env, timeout: 900_000 });
    const rows = stderr.split('\n').map((line) => line.split('\t'));
    for (const [figure, [max, unit]] of Object.entries(figures)) {
      const values = rows.filter(([, name]) => name === figure).map(([, , value]) => Number(value));
      if (values.length === 0) throw new Error(`${file} did not report "${figure}"`);
      yield { figure, value: Math.max(...values), unit, max };
    }
  }
}
