/** Changes a cluster while it is queried: a node joins, then one is killed. */

import type { TestNode } from '../../../harness/node.ts';
import { type Cleanup, startJoiner } from '../../../harness/nodes.ts';

/** For `RandomOptions.living`: the joiner starts after a quarter of the queries, a node dies after half of them. */
export function churn(
  context: Cleanup,
  nodes: readonly TestNode[],
  start: { readonly configFile: string; readonly flags: readonly string[]; readonly queries: number },
): (asked: number) => Promise<readonly string[]> {
  const { configFile, flags, queries } = start;
  let living = [...nodes];
  let joining: Promise<TestNode> | undefined;
  return async (asked) => {
    if (asked === Math.floor(queries / 4)) {
      joining = startJoiner(context, nodes, configFile, flags);
      // Queried as soon as it reports ready.
      joining.then(
        (node) => living.push(node),
        () => undefined,
      );
    }
    if (asked === Math.floor(queries / 2)) {
      await joining;
      const [victim, ...others] = living;
      living = others;
      await victim?.kill();
    }
    return living.map(({ url }) => url);
  };
}
