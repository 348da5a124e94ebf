/**
 * Moves load along a chain when an overloaded member cannot give directly to one with spare capacity: a gives to b,
 * and b to c. These are the augmenting paths of bipartite matching.
 */

/** The shortest way from `from` to a member that `isEnd`, both included; `next` gives whom a member can give to. */
export function shortestChain(
  from: string,
  isEnd: (member: string) => boolean,
  next: (member: string) => Iterable<string>,
): readonly string[] | undefined {
  const cameFrom = new Map<string, string | undefined>([[from, undefined]]);
  for (const member of cameFrom.keys()) {
    if (member !== from && isEnd(member)) {
      const chain: string[] = [];
      for (let at: string | undefined = member; at !== undefined; at = cameFrom.get(at)) chain.unshift(at);
      return chain;
    }
    for (const to of next(member)) if (!cameFrom.has(to)) cameFrom.set(to, member);
  }
  return undefined;
}
