/** At most one node holds a lease at a time, however clocks drift. */
import type { SimNode } from '../sim_node.ts';
import { type Checker, Violation } from './checker.ts';

export function oneLease(): Checker {
  const holders = new Set<SimNode>();
  return {
    promise: 'at most one leader has a lease',
    stepped(node) {
      if (node.group?.isLeaseValid(node.clockMs) === true) holders.add(node);
      if (holders.size < 2) return;
      for (const each of holders) {
        if (each.group?.isLeaseValid(each.clockMs) !== true) holders.delete(each);
      }
      if (holders.size > 1)
        throw new Violation(`${[...holders].map(({ id }) => id).join(' and ')} both have one`);
    },
  };
}
