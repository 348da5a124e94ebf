/** Preloaded into a node. Each worker appends the long gaps between turns of its event loop to a file: `WALL_MS CPU_MS`. */
import { appendFileSync } from 'node:fs';
import { isMainThread } from 'node:worker_threads';

const file = process.env['BENCH_HOLDS_FILE'];
const intervalMs = 5;
const reportedMsMin = 15;

function now(): { wallMs: number; cpuMs: number } {
  const { user, system } = process.threadCpuUsage();
  return { wallMs: performance.now(), cpuMs: (user + system) / 1000 };
}

if (!isMainThread && file !== undefined) {
  let last = now();
  setInterval(() => {
    const { wallMs, cpuMs } = last;
    last = now();
    if (last.wallMs - wallMs >= reportedMsMin)
      appendFileSync(file, `${last.wallMs - wallMs} ${last.cpuMs - cpuMs}\n`);
  }, intervalMs).unref();
}
