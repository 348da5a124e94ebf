/** Preloaded into a node. Each worker appends the long gaps between turns of its event loop to a file as `WALL_MS CPU_MS`, and collections as `0 0 WALL_MS`. */
import { appendFileSync } from 'node:fs';
import { PerformanceObserver } from 'node:perf_hooks';
import { isMainThread } from 'node:worker_threads';

const file = process.env['BENCH_HOLDS_FILE'];
const intervalMs = 5;
const reportedMsMin = 15;

function now(): { wallMs: number; cpuMs: number } {
  const { user, system } = process.threadCpuUsage();
  return { wallMs: performance.now(), cpuMs: (user + system) / 1000 };
}

if (!isMainThread && file !== undefined) {
  new PerformanceObserver((list) => {
    for (const { duration } of list.getEntries())
      if (duration >= reportedMsMin) appendFileSync(file, `0 0 ${duration}\n`);
  }).observe({ entryTypes: ['gc'] });
  let last = now();
  setInterval(() => {
    const { wallMs, cpuMs } = last;
    last = now();
    if (last.wallMs - wallMs >= reportedMsMin)
      appendFileSync(file, `${last.wallMs - wallMs} ${last.cpuMs - cpuMs}\n`);
  }, intervalMs).unref();
}
