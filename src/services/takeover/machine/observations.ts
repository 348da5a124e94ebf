/** What one node concludes from its own requests to the servers: the events that it proposes, and whether its rules run. */
import { heartbeatMs, next, silenceMaxMs, type TakeoverEvent, type TakeoverState } from './state.ts';

/** The outcome of a node's requests to one server. */
export interface Observation {
  readonly url: string;
  /** Absent until the first request has ended. */
  readonly last?: 'prometheus' | 'torchring' | 'failed';
  readonly error?: string;
  /** The last response from Prometheus, or else when the node began to ask. */
  readonly heardMs: number;
  /** When Prometheus started, if it has an Alertmanager. Only a new node asks for that, after a long silence. */
  readonly pagingSinceMs?: number | undefined;
}

export interface NodeView {
  readonly observations: readonly Observation[];
  readonly nowMs: number;
  /** The start of the oldest running node, while this node is new. */
  readonly upSinceMs: number | undefined;
  readonly hasQuorum: boolean;
}

export function eventsOf({ observations, nowMs, upSinceMs }: NodeView): TakeoverEvent[] {
  return observations.flatMap(({ url, last, heardMs, pagingSinceMs }): TakeoverEvent[] => {
    if (last === 'prometheus') return [{ type: 'seen', url, nowMs: heardMs, upSinceMs, pagingSinceMs }];
    const replaced: TakeoverEvent[] = last === 'torchring' ? [{ type: 'replaced', url }] : [];
    return nowMs - heardMs >= silenceMaxMs ? [...replaced, { type: 'silent', url, nowMs }] : replaced;
  });
}

/**
 * Undefined while the node must not evaluate rules or send. It stops as soon as it sees a reason to, without waiting
 * for the commit. Without a quorum it also starts by itself when Prometheus is dead, or nobody would page.
 */
export function activeOn(state: TakeoverState | undefined, view: NodeView): TakeoverState['active'] {
  const expected = eventsOf(view).reduce(next, state)?.active;
  return view.hasQuorum && expected !== state?.active ? undefined : expected;
}

/** Whether other nodes get responses from a server and this node does not. It then leaves the import to them. */
export function isCutOff(state: TakeoverState | undefined, { observations }: NodeView): boolean {
  return observations.some(({ url, heardMs }) => {
    const seenMs = state?.sources.find((source) => source.url === url)?.seenMs;
    return seenMs !== undefined && seenMs - heardMs > 2 * heartbeatMs;
  });
}

/**
 * A cluster that ran before it had the flag keeps its rules until a Prometheus responds, so that a wrong URL does not stop
 * its pages. `wasRunning` is this node's own knowledge, which counts until the takeover has begun.
 */
export function keepsRunning(
  state: TakeoverState | undefined,
  { observations }: NodeView,
  wasRunning: boolean,
): boolean {
  const hasResponded =
    observations.some(({ last }) => last === 'prometheus') ||
    state?.sources.some(({ seenMs }) => seenMs !== undefined);
  return (state === undefined ? wasRunning : state.wasRunning === true) && !hasResponded;
}
