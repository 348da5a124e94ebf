/** At most one node holds a lease at a time, however clocks drift. */
import type { SimNode } from '../sim_node.ts';
import { type Checker, Violation } from './checker.ts';

export function oneLease(): Checker {
  const leased = new Set<SimNode>();
  return {
    promise: 'at most one leader has a lease',
    stepped(node) {
      if (node.group?.isLeaseValid(node.clockMs) === true) leased.add(node);
      if (leased.size < 2) return;
      for (const each of leased) {
        if (each.group?.isLeaseValid(each.clockMs) !== true) leased.delete(each);
      }
      if (leased.size > 1)
        throw new Violation(`${[...leased].map(({ id }) => id).join(' and ')} both have one`);
    },
  };
}
