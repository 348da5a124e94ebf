/** Runs the drainer until SIGTERM. Usage: node main.ts VOLUME CLUSTER_URL */
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { setTimeout } from 'node:timers/promises';
import { fileURLToPath } from 'node:url';
import { pino } from 'pino';
import { ClusterApi } from './cluster_api.ts';
import { Drainer } from './drainer.ts';

const stepMs = 1_000;

const [volume, url] = process.argv.slice(2);
if (volume === undefined || url === undefined) throw new Error('Usage: node main.ts VOLUME CLUSTER_URL');

const log = pino({
  base: null,
  timestamp: pino.stdTimeFunctions.isoTime,
  formatters: { level: (level) => ({ level }) },
});
const program = fileURLToPath(new URL('../../bin/torchring', import.meta.url));
const drainer = new Drainer({
  volume,
  program,
  firstPort: 19_000,
  monotonicMs: () => performance.now(),
  api: new ClusterApi(
    url,
    () => readFileSync(join(volume, 'secret'), 'utf8').trim(),
    process.env['DRAINER_TOKEN'],
  ),
  log,
});

let isStopping = false;
for (const signal of ['SIGINT', 'SIGTERM']) {
  process.on(signal, () => {
    isStopping = true;
  });
}
while (!isStopping) {
  await drainer.step();
  await setTimeout(stepMs);
}
await drainer.stop();
