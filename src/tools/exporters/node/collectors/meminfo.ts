/** Memory usage. */
import type { Collector } from '../collector.ts';
import { read } from '../files.ts';

/** The original does not export these, and promtool objects to their names. */
const omitted = new Set(['FileHugePages', 'FilePmdMapped', 'SecPageTables']);

export const meminfo: Collector =
  ({ proc }) =>
  (out) => {
    for (const [, key = '', value, unit] of read(`${proc}/meminfo`).matchAll(/^([\w()]+):\s*(\d+)( kB)?/gm)) {
      if (omitted.has(key)) continue;
      const name = key.replace(/\((.*)\)/, '_$1') + (unit ? '_bytes' : '');
      out.set(`node_memory_${name}`, `${key} from /proc/meminfo.`, Number(value) * (unit ? 1024 : 1));
    }
  };
