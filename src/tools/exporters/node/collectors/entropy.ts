/** The kernel's entropy pool. */
import type { Collector } from '../collector.ts';
import { read, readNumber } from '../files.ts';

export const entropy: Collector =
  ({ proc }) =>
  (out) => {
    const path = `${proc}/sys/kernel/random`;
    out.set('node_entropy_available_bits', 'Available entropy.', Number(read(`${path}/entropy_avail`)));
    out.set('node_entropy_pool_size_bits', 'Size of the entropy pool.', readNumber(`${path}/poolsize`));
  };
