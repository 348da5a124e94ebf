/** Virtual memory statistics. */
import type { Collector } from '../collector.ts';
import { read } from '../files.ts';

export const vmstat: Collector = ({ proc, flags }) => {
  const isIncluded = flags.pattern('collector.vmstat.fields');
  return (out) => {
    for (const [, name = '', value] of read(`${proc}/vmstat`).matchAll(/^(\w+) (\d+)/gm)) {
      if (isIncluded(name))
        out.setUntyped(`node_vmstat_${name}`, `${name} from /proc/vmstat.`, Number(value));
    }
  };
};
