/** Kernel activity from /proc/stat. */
import type { Collector } from '../collector.ts';
import { read } from '../files.ts';

const metrics: Readonly<Record<string, readonly [name: string, help: string]>> = {
  intr: ['node_intr_total', 'Serviced interrupts.'],
  ctxt: ['node_context_switches_total', 'Context switches.'],
  processes: ['node_forks_total', 'Created processes and threads.'],
  btime: ['node_boot_time_seconds', 'Boot time, in Unix time.'],
  procs_running: ['node_procs_running', 'Runnable processes.'],
  procs_blocked: ['node_procs_blocked', 'Processes waiting for I/O.'],
};

export const stat: Collector =
  ({ proc }) =>
  (out) => {
    for (const [, key = '', value] of read(`${proc}/stat`).matchAll(/^(\w+) (\d+)/gm)) {
      const metric = metrics[key];
      if (metric !== undefined) out.set(...metric, Number(value));
    }
  };
