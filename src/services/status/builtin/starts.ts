/** Remembers the starts of the nodes, to tell a rollout from a node that keeps crashing. Pure. */
import type { ClusterMemberView } from '../../../server/api/index.ts';

const hourMs = 3_600_000;
/** A new node's first start and the two rollouts of a change of the secret make three. */
const plannedStartsMax = 3;
const crashesMin = 3;

interface NodeStarts {
  /** The latest starts, oldest first. */
  readonly starts: readonly string[];
  /** The times within the last hour at which the node returned without having stopped cleanly. */
  readonly crashesMs: readonly number[];
  readonly isDead: boolean;
}

export interface Starts {
  /** It changes with each start of a node that has not started in the hour before. */
  readonly episode: string;
  /** It also changes with the second and third start within an hour, because one rollout may follow another. */
  readonly rollout: string;
  readonly nodes: readonly (readonly [id: string, starts: NodeStarts])[];
}

export const noStarts: Starts = { episode: '', rollout: '', nodes: [] };

export function startsAfter(before: Starts, members: readonly ClusterMemberView[], nowMs: number): Starts {
  let { episode, rollout } = before;
  const known = new Map(before.nodes);
  const nodes = members.map(({ id, state, since }): [string, NodeStarts] => {
    const { starts = [], crashesMs: all = [], isDead = false } = known.get(id) ?? {};
    const crashesMs = all.filter((atMs) => nowMs - atMs < hourMs);
    if (state !== 'alive' || starts.includes(since))
      return [id, { starts, crashesMs, isDead: state === 'dead' }];
    const recent = starts.filter((start) => Date.parse(since) - Date.parse(start) < hourMs);
    if (recent.length === 0) episode = since;
    if (recent.length < plannedStartsMax) rollout = since;
    if (isDead) crashesMs.push(nowMs);
    return [
      id,
      {
        starts: [...recent, since].slice(-plannedStartsMax),
        crashesMs: crashesMs.slice(-crashesMin),
        isDead: false,
      },
    ];
  });
  return { episode, rollout, nodes };
}

export const hasCrashes = ({ nodes }: Starts): boolean =>
  nodes.some(([, { crashesMs, isDead }]) => isDead || crashesMs.length > 0);

export const crashingNodes = ({ nodes }: Starts): string[] =>
  nodes.flatMap(([id, { crashesMs }]) => (crashesMs.length >= crashesMin ? id : []));
