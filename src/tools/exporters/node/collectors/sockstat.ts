/** Sockets in use, by protocol. */
import type { Collector } from '../collector.ts';
import { read, readOptional } from '../files.ts';

export const sockstat: Collector = ({ proc }) => {
  // Node.js has no getpagesize().
  const pageBytes =
    1024 * Number(/^KernelPageSize:\s*(\d+)/m.exec(readOptional('/proc/self/smaps') ?? '')?.[1] ?? 4);
  return (out) => {
    const text = `${read(`${proc}/net/sockstat`)}\n${readOptional(`${proc}/net/sockstat6`) ?? ''}`;
    for (const [, protocol, pairs = ''] of text.matchAll(/^(\w+): (.*)$/gm)) {
      for (const [, field, value] of pairs.matchAll(/(\w+) (\d+)/g)) {
        const name = `node_sockstat_${protocol}_${field}`;
        out.set(name, `Socket statistic ${protocol} ${field}.`, Number(value));
        if (field === 'mem')
          out.set(`${name}_bytes`, `Memory of ${protocol} sockets.`, Number(value) * pageBytes);
      }
    }
  };
};
