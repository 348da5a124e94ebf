/** Scheduler statistics by CPU. */
import type { Collector } from '../collector.ts';
import { read } from '../files.ts';

export const schedstat: Collector =
  ({ proc }) =>
  (out) => {
    for (const [, cpu = '', running, waiting, slices] of read(`${proc}/schedstat`).matchAll(
      /^cpu(\d+)(?: \d+){6} (\d+) (\d+) (\d+)/gm,
    )) {
      out.set('node_schedstat_running_seconds_total', 'Time spent running tasks.', Number(running) / 1e9, {
        cpu,
      });
      out.set(
        'node_schedstat_waiting_seconds_total',
        'Time tasks waited for the CPU.',
        Number(waiting) / 1e9,
        { cpu },
      );
      out.set('node_schedstat_timeslices_total', 'Timeslices run.', Number(slices), { cpu });
    }
  };
