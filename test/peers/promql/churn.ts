/** Changes a cluster while it is queried: a node joins, then one is killed. */
import { type Cleanup, type PeerNode, startJoiner } from '../programs.ts';

/** For `RandomOptions.living`: the joiner starts after a quarter of the queries, a node dies after half of them. */
export function churn(
  context: Cleanup,
  nodes: readonly PeerNode[],
  start: { readonly configFile: string; readonly flags: readonly string[]; readonly queries: number },
): (asked: number) => Promise<readonly string[]> {
  const { configFile, flags, queries } = start;
  let living = [...nodes];
  let joining: Promise<PeerNode> | undefined;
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
      await victim?.stop();
    }
    return living.map(({ url }) => url);
  };
}
