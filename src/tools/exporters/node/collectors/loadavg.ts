/** Load averages. */
import type { Collector } from '../collector.ts';
import { read } from '../files.ts';

export const loadavg: Collector =
  ({ proc }) =>
  (out) => {
    const loads = read(`${proc}/loadavg`).split(' ').map(Number);
    for (const [index, minutes] of [1, 5, 15].entries())
      out.set(`node_load${minutes}`, `${minutes}m load average.`, loads[index]);
  };
