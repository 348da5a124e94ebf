/** Pressure stall information. */
import { readdirSync } from 'node:fs';
import type { Collector } from '../collector.ts';
import { read, readOptional } from '../files.ts';

export const pressure: Collector =
  ({ proc }) =>
  (out) => {
    for (const resource of readdirSync(`${proc}/pressure`)) {
      const path = `${proc}/pressure/${resource}`;
      // The irq file is unreadable while IRQ time accounting is off.
      const text = resource === 'irq' ? (readOptional(path) ?? '') : read(path);
      for (const [, kind, microseconds] of text.matchAll(/^(some|full) .*total=(\d+)/gm)) {
        if (resource === 'cpu' && kind === 'full') continue;
        const [state, tasks] = kind === 'some' ? ['waiting', 'some'] : ['stalled', 'all'];
        out.set(
          `node_pressure_${resource}_${state}_seconds_total`,
          `Time in which ${tasks} tasks waited for ${resource}.`,
          Number(microseconds) / 1e6,
        );
      }
    }
  };
