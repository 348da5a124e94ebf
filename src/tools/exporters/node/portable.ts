/** The collectors for systems without procfs. */
import { cpus, freemem, loadavg, totalmem } from 'node:os';
import type { Collector } from './collector.ts';
import { textfile } from './collectors/textfile.ts';
import { time } from './collectors/time.ts';
import { uname } from './collectors/uname.ts';

export const portableCollectors: Readonly<Record<string, Collector>> = {
  cpu: () => (out) => {
    for (const [index, { times }] of cpus().entries()) {
      const { user, nice, sys: system, idle } = times;
      for (const [mode, ms] of Object.entries({ user, nice, system, idle })) {
        out.set('node_cpu_seconds_total', 'CPU time by mode.', ms / 1000, { cpu: String(index), mode });
      }
    }
  },
  meminfo: () => (out) => {
    out.set('node_memory_total_bytes', 'Total memory.', totalmem());
    out.set('node_memory_free_bytes', 'Free memory.', freemem());
  },
  loadavg: () => (out) => {
    // Windows has no load average, and Node.js reports zeros there.
    const loads = process.platform === 'win32' ? [] : loadavg();
    for (const [index, minutes] of [1, 5, 15].entries())
      out.set(`node_load${minutes}`, `${minutes}m load average.`, loads[index]);
  },
  time,
  uname,
  textfile,
};
