/** Carries out `delete_series`: prepares the deletion on the nodes, commits it, and waits for them. See docs/design/replication.md. */
import type { LocalWorkers } from '../../actors/index.ts';
import type { ClusterParts } from '../../cluster/index.ts';
import { type Clock, CodedError, delay, errorText, type Logger, type Random } from '../../lib/base/index.ts';
import { type Calls, type ControlCall, controlCall } from '../../lib/calls/index.ts';
import type { FileTree } from '../../lib/disk/index.ts';
import { isConnectionRefused, transportErrorCodes } from '../../lib/rpc/index.ts';
import { storeActionCall } from '../../storage/bucket/index.ts';
import { DeletionLog } from '../../storage/replication/index.ts';
import {
  type Deletion,
  type DeletionBounds,
  type DeletionList,
  rangesOf,
} from '../../storage/shards/index.ts';
import { liveNodes } from '../peers/call_transport.ts';
import { adminDeadlineMs, assertAdminAllowed, throwFailed } from './store_actions.ts';

const prepareCall: ControlCall<{ deletion: Deletion; nowMs: number }, DeletionBounds[]> = controlCall(
  'prepareDeletion',
  { deadlineMs: 30_000, isCommand: true },
);
const awaitCall: ControlCall<{ number: number }, void> = controlCall('awaitDeletion', {
  deadlineMs: 120_000,
  isCommand: true,
});
const listCall: ControlCall<{ after: number }, DeletionList> = controlCall('listDeletions', {
  deadlineMs: 2_000,
});

/** Longer than it takes to replace an unreachable owner. */
const failoverMs = 20_000;
const catchUpMs = 5_000;
const retryMs = 200;
const dayMs = 86_400_000;
const { unavailable, deadline, refused, unknownNode, notServed } = transportErrorCodes;
const unreachableCodes: readonly string[] = [unavailable, deadline, refused, unknownNode, notServed];
const isUnreachable = (error: unknown): boolean =>
  error instanceof CodedError && unreachableCodes.includes(error.code);

interface Parts {
  readonly cluster: ClusterParts<'events' | 'members' | 'nodeId' | 'raft' | 'shards'>;
  readonly calls: Calls;
  readonly workers: LocalWorkers;
  readonly isAdminAllowed: boolean;
  /** How long samples are kept. */
  readonly keptMs: () => number;
  /** Called when the log has changed. */
  readonly onChange: () => void;
  /** The files of the node's data directory. */
  readonly files: FileTree;
  readonly clock: Clock;
  readonly log: Logger;
  readonly random: Random;
}

export class SeriesDeletion {
  readonly log: DeletionLog;
  readonly #parts: Parts;

  constructor(parts: Parts) {
    this.#parts = parts;
    const { cluster, calls, workers, isAdminAllowed } = parts;
    this.log = new DeletionLog({
      ...parts,
      askPeers: (after, take) => {
        for (const id of liveNodes(cluster.members).filter((one) => one !== cluster.nodeId))
          calls.node(id, listCall, { after }).then(take, () => undefined);
      },
    });
    calls.handle(listCall, ({ after }) => {
      const { last, entries } = this.log.list;
      return { last, entries: entries.filter(({ number }) => number > after) };
    });
    calls.handle(prepareCall, async ({ deletion, nowMs }) => {
      assertAdminAllowed(isAdminAllowed);
      const bounds = await workers.all(storeActionCall, { type: 'prepareDeletion', deletion, nowMs });
      return bounds.flatMap((one) => one ?? []);
    });
    calls.handle(awaitCall, async ({ number }) => {
      assertAdminAllowed(isAdminAllowed);
      if (this.log.list.last < number) await cluster.raft.catchUp(catchUpMs);
      await workers.all(storeActionCall, { type: 'awaitDeletion', number });
      await this.log.saved();
    });
  }

  /**
   * Resolves when the reachable nodes have applied the deletion, and every later write is ordered after it.
   * The result is a warning if the deletion may have missed samples. Rejects with QueryError on a bad
   * selector, and with CodedError `unavailable`.
   */
  async run({ selectors, ...range }: Deletion): Promise<string | undefined> {
    // JSON has no infinite numbers.
    const fromMs = Math.max(Math.ceil(range.fromMs), Number.MIN_SAFE_INTEGER);
    const wanted = { selectors, fromMs, toMs: Math.min(Math.floor(range.toMs), Number.MAX_SAFE_INTEGER) };
    if (rangesOf(wanted).length === 0) return undefined;
    const { reached, ...bounds } = await this.#prepare(wanted);
    // End the range at the present: a node that is cut off learns of the deletion late, and must keep what it
    // scrapes until then.
    const toMs = Math.min(wanted.toMs, bounds.newestMs);
    const { unreached, withOwnSamples } = this.#unreached(reached);
    if (fromMs <= toMs) await this.#apply({ ...wanted, toMs }, bounds);
    if (toMs === wanted.toMs || unreached.length === 0) return undefined;
    const end = new Date(toMs).toISOString();
    const text = (nodes: readonly string[]): string =>
      `samples are deleted up to ${end}, but later ones that only ${nodes.join(' or ')} has are not, because it is unreachable; repeat the request when it is back`;
    if (withOwnSamples.length > 0) throw new CodedError('unavailable', text(withOwnSamples));
    return text(unreached);
  }

  /**
   * The data nodes that did not respond; any of them may be accepting writes. `withOwnSamples` are those with
   * samples that no reached node has.
   */
  #unreached(reached: ReadonlySet<string>): { unreached: string[]; withOwnSamples: string[] } {
    const { cluster } = this.#parts;
    const own = (cluster.shards.table()?.shards ?? []).flatMap(({ inSync, holders }) =>
      inSync.some((id) => reached.has(id)) ? holders : [...inSync, ...holders],
    );
    const members = cluster.members
      .committed()
      .filter(({ role, status }) => role !== 'witness' && status !== 'forgotten');
    const missing = (ids: readonly string[]): string[] =>
      [...new Set(ids)].filter((id) => !reached.has(id)).sort();
    return { unreached: missing([...own, ...members.map(({ id }) => id)]), withOwnSamples: missing(own) };
  }

  async #apply(deletion: Deletion, { newestMs, lastDeletion }: DeletionBounds): Promise<void> {
    const { cluster, clock, keptMs } = this.#parts;
    // Blocks outlive the retention time by up to a tenth of it.
    const expiresAtMs = Math.ceil(newestMs + keptMs() * 1.1 + dayMs);
    const number = await this.log.commit(deletion, lastDeletion, expiresAtMs).catch((error: unknown) => {
      throw new CodedError('unavailable', `failed to commit the deletion: ${errorText(error)}`);
    });
    const nodes = [...new Set([...liveNodes(cluster.members), ...this.#owners()])];
    const endMs = clock.monotonicMs() + failoverMs;
    const failures = new Map<string, unknown>();
    await Promise.all(
      nodes.map((id) => this.#awaitApplied(id, number, endMs).catch((error) => failures.set(id, error))),
    );
    throwFailed(failures, { what: 'the deletion is committed, but some nodes have not applied it yet' });
  }

  async #prepare(deletion: Deletion): Promise<DeletionBounds & { readonly reached: ReadonlySet<string> }> {
    const { cluster, clock } = this.#parts;
    const [nowMs, nodes] = [Math.floor(clock.nowMs()), liveNodes(cluster.members)];
    const failures = new Map<string, unknown>();
    const all = [{ newestMs: nowMs, lastDeletion: 0 }];
    const prepare = async (id: string) =>
      all.push(...(await this.#call(id, prepareCall, { deletion, nowMs })));
    await Promise.all(nodes.map((id) => prepare(id).catch((error) => failures.set(id, error))));
    throwFailed([...failures].filter(([, error]) => !isUnreachable(error)));
    return {
      reached: new Set(nodes.filter((id) => !failures.has(id))),
      newestMs: Math.max(...all.map((one) => one.newestMs)),
      lastDeletion: Math.max(...all.map((one) => one.lastDeletion)),
    };
  }

  /** An unreachable node matters only while it runs and owns a shard: it would order new writes before the deletion. */
  async #awaitApplied(id: string, number: number, endMs: number): Promise<void> {
    const { clock } = this.#parts;
    for (;;) {
      try {
        return await this.#call(id, awaitCall, { number });
      } catch (error) {
        if (!isUnreachable(error)) throw error;
        if (isConnectionRefused(error) || !this.#owners().includes(id)) return;
        if (clock.monotonicMs() >= endMs) throw error;
      }
      await delay(clock, retryMs);
    }
  }

  /** The calls' deadlines detect an unreachable node, so this node has longer. */
  #call<Request, Result>(id: string, call: ControlCall<Request, Result>, request: Request): Promise<Result> {
    const { calls, cluster } = this.#parts;
    return calls.node(id, call, request, id === cluster.nodeId ? { deadlineMs: adminDeadlineMs } : {});
  }

  #owners(): string[] {
    return this.#parts.cluster.shards.table()?.shards.flatMap(({ owner }) => owner || []) ?? [];
  }
}
