/**
 * Follows the samples that this worker's stores lost, from detection to repair. Until the Raft group has taken the node
 * out of those shards' in-sync sets, the worker gets no committed table, so it serves no query and takes no write.
 */

import { emptyTable, type ShardEntry, type ShardTable } from '../../../cluster/index.ts';
import {
  type Clock,
  delay,
  errorText,
  Gauge,
  type Logger,
  type Problem,
  Problems,
  type Registry,
} from '../../../lib/base/index.ts';
import { callThread, type Thread } from '../../../lib/calls/index.ts';
import { gapId, hasShard, type KnownGap } from '../../../lib/model/index.ts';
import {
  acceptGapCall,
  type ClusterState,
  type ClusterView,
  commitGapCall,
  dataLostCall,
  type HostedShards,
  isListed,
  repeatDeletions,
  tableValidMs,
} from '../../shards/index.ts';
import { formatRange, type Incident, type Loss, type StoreIntegrity } from '../../tsdb/index.ts';
import type { ReplicaVerification } from '../sync/probe.ts';

const retryMs = 500;
const tablePollMs = 10;
/** How long a query that this worker coordinates waits for the report. */
const queryWaitMs = 5_000;

interface Deps {
  readonly view: ClusterView;
  readonly control: Thread;
  readonly clock: Clock;
  readonly log: Logger;
  readonly registry: Registry;
  readonly signal: AbortSignal;
}

/** The state of a loss under a committed table that is no older than the report. */
function nextLossState(state: Loss['state'], entry: ShardEntry, self: string): Loss['state'] {
  if (state === 'lost' || state === 'repaired') return state;
  if (!isListed(entry, self)) return 'repaired';
  const isInSync = entry.inSync.includes(self);
  // With one replica, the new owner has only what this node hands off.
  if (state === 'detected') return isInSync || entry.replicas.length === 1 ? 'lost' : 'repairing';
  return isInSync && entry.holders.length === 0 ? 'repaired' : state;
}

export class LossTracker {
  readonly #hosted: HostedShards;
  readonly #deps: Deps;
  #isReported = false;
  #reporting: Promise<void> | undefined;
  #withheld: PromiseWithResolvers<void> | undefined;
  #latest: ClusterState | undefined;

  constructor(hosted: HostedShards, deps: Deps) {
    this.#hosted = hosted;
    this.#deps = deps;
    Problems.of(deps.registry).watch(() => this.problems());
    const gauge: Gauge<'state'> = new Gauge({
      name: 'torchring_tsdb_damaged_shards',
      help: 'Shards that lost samples to disk damage: being repaired from a replica, or lost for lack of one.',
      labelNames: ['state'],
      registers: [deps.registry],
      collect: () => {
        const repairing = hosted.damage.losses.filter(({ state }) => state === 'repairing');
        gauge.set({ state: 'repairing' }, shardsOf(repairing).size);
        gauge.set({ state: 'lost' }, this.#lostShards().size);
      },
    });
  }

  /** Passes each cluster state on to `follow`; a committed table is withheld until the losses are reported. */
  onCluster(state: ClusterState, follow: (state: ClusterState) => void): void {
    this.#latest = state;
    // Without a quorum the worker keeps serving, and results warn of the lost range.
    if (!isCommitted(state)) {
      follow(state);
      return;
    }
    if (!this.#isReported && this.#reporting === undefined) {
      this.#recognizeGaps(state);
      this.#isReported = this.#damaged.length === 0;
    }
    if (this.#isReported && state.isComparing !== true) {
      follow(state);
      this.#withheld?.resolve();
      this.#withheld = undefined;
      this.#advance(state);
      return;
    }
    // A provisional table stays in force, so that its scrapes go on.
    if (this.#damaged.length > 0 || !this.#deps.view.isProvisional)
      follow({ ...state, table: emptyTable(state.table.shards.length) });
    this.#withheld ??= Promise.withResolvers();
    if (this.#isReported) return;
    this.#reporting ??= this.#report().then(
      () => this.onCluster(this.#latest ?? state, follow),
      () => undefined,
    );
  }

  /** What this replica's stamps are worth to another that verifies itself. */
  verificationOf(shard: number): ReplicaVerification {
    const state = this.#latest;
    const isInSync = state && isCommitted(state) && state.table.shards[shard]?.inSync.includes(state.self);
    if (!isInSync || !this.#isReported) return 'outOfSync';
    return state.unverified?.has(shard) ? 'unverified' : 'verified';
  }

  #lostShards(): Set<number> {
    const { state, table, self } = this.#deps.view;
    const own =
      state.gaps?.filter(
        ({ cause, nodes }) => (cause === 'damaged' || cause === 'disk_lost') && nodes?.includes(self),
      ) ?? [];
    const listed = [...table.shards.keys()].filter(
      (shard) => this.#hosted.isMine(shard) && own.some((gap) => hasShard(gap, shard)),
    );
    return new Set([
      ...listed,
      ...shardsOf(this.#incidents().flatMap(({ incident }) => unlistedLosses(incident))),
    ]);
  }

  get #damaged(): number[] {
    return [...shardsOf(this.#hosted.damage.losses.filter(({ state }) => state === 'detected'))];
  }

  /** Delays `run` while a table is being withheld, so that the first queries after a start do not fail. */
  whenServing<T>(run: () => Promise<T>): Promise<T> {
    if (this.#withheld === undefined || this.#latest?.isProvisional === true) return run();
    return Promise.race([this.#withheld.promise, delay(this.#deps.clock, queryWaitMs)]).then(run);
  }

  /**
   * Commits unrepairable losses as gaps, and removes the gaps of losses that the operator has accepted on
   * this node.
   */
  async syncGaps(): Promise<void> {
    const { control } = this.#deps;
    for (const { integrity } of this.#hosted.damage.stores)
      await integrity.forgetRemoved(async ({ gapId: id }) => {
        if (id !== undefined) await callThread(control, acceptGapCall, id);
      });
    this.#hosted.damage.refresh();
    if (this.#isReported && this.#latest !== undefined) await this.#commitGaps(this.#latest);
  }

  /** The node may have stopped between committing a gap and saving its ID. */
  #recognizeGaps(state: ClusterState): void {
    for (const { integrity, incident } of this.#incidents()) {
      const gap = unlistedGap(incident, state);
      if (gap === undefined || !state.gaps?.some((one) => gapId(one) === gapId(gap))) continue;
      incident.gapId = gapId(gap);
      this.#publish(incident, integrity, 'data_quarantined');
    }
  }

  async #commitGaps(state: ClusterState): Promise<void> {
    const { control, clock, signal } = this.#deps;
    for (const { integrity, incident } of this.#incidents()) {
      const gap = unlistedGap(incident, state);
      if (gap === undefined) continue;
      await callThread(control, commitGapCall, gap);
      // The operator can accept the gap from now on, so no later start may commit it again. `#publish` logs a failure.
      integrity.save({ ...incident, gapId: gapId(gap) }).catch(() => undefined);
      // Other nodes learn of the gap a moment later.
      await delay(clock, tableValidMs, signal);
      incident.gapId = gapId(gap);
      this.#publish(incident, integrity, 'data_quarantined');
    }
  }

  /** Rejects only when the worker stops. */
  async #report(): Promise<void> {
    const { control, clock, log, signal } = this.#deps;
    const [shards, splits] = [this.#damaged, this.#hosted.splits.length];
    let version: number | undefined;
    while (!this.#isReported) {
      try {
        version ??= await callThread(control, dataLostCall, { shards, splits });
        const state = this.#latest;
        if (state !== undefined && isCommitted(state) && state.table.version >= version) {
          await repeatDeletions(this.#hosted, this.#deps.view, this.#repairable(state.table, state.self));
          this.#advance(state);
          // Commit the gaps before another replica can copy the shard from this node.
          await this.#commitGaps(state);
          this.#isReported = true;
        } else await delay(clock, tablePollMs, signal);
      } catch (error) {
        signal.throwIfAborted();
        log.warn({ err: errorText(error) }, 'Failed to report damaged data to the Raft group; retrying');
        await delay(clock, retryMs, signal);
      }
    }
  }

  #repairable(table: ShardTable, self: string): Set<number> {
    const isRepairable = ({ shard, state }: Loss): boolean => {
      const entry = table.shards[shard];
      return entry !== undefined && state === 'detected' && nextLossState(state, entry, self) === 'repairing';
    };
    return shardsOf(this.#hosted.damage.losses.filter(isRepairable));
  }

  #advance({ table, self }: ClusterState): void {
    for (const { integrity, incident } of this.#incidents()) {
      const before = problemOf(incident, integrity).code;
      let wasDetected = false;
      let hasChanged = false;
      for (const loss of incident.losses ?? []) {
        const entry = table.shards[loss.shard];
        const next = entry === undefined ? 'repaired' : nextLossState(loss.state, entry, self);
        wasDetected ||= loss.state === 'detected';
        hasChanged ||= next !== loss.state;
        loss.state = next;
      }
      if (hasChanged) this.#publish(incident, integrity, wasDetected ? undefined : before);
    }
  }

  #publish(incident: Incident, integrity: StoreIntegrity, loggedCode: string | undefined): void {
    const { log } = this.#deps;
    this.#hosted.damage.refresh();
    integrity
      .save(incident)
      .catch((error: unknown) => log.warn({ err: errorText(error) }, 'Failed to save the state of a repair'));
    const { code, message } = problemOf(incident, integrity);
    if (code !== loggedCode) log[logLevels[code]]({ problem: code }, message);
  }

  problems(): Problem[] {
    return this.#incidents().map(({ incident, integrity }) => problemOf(incident, integrity));
  }

  #incidents(): { integrity: StoreIntegrity; incident: Incident }[] {
    return this.#hosted.damage.stores.flatMap(({ integrity }) =>
      integrity.incidents
        .filter(({ losses }) => losses !== undefined)
        .map((incident) => ({ integrity, incident })),
    );
  }
}

const isCommitted = ({ table, isProvisional }: ClusterState): boolean =>
  table.version > 0 && isProvisional !== true;

const shardsOf = (losses: readonly Loss[]): Set<number> => new Set(losses.map(({ shard }) => shard));

const unlistedLosses = ({ gapId, losses = [] }: Incident): Loss[] =>
  gapId === undefined ? losses.filter(({ state }) => state === 'lost') : [];

function unlistedGap(incident: Incident, { self, table }: ClusterState): KnownGap | undefined {
  const lost = unlistedLosses(incident);
  if (lost.length === 0) return undefined;
  return {
    cause: incident.isLostDisk ? 'disk_lost' : 'damaged',
    fromMs: Math.floor(Math.max(0, Math.min(...lost.map(({ fromMs }) => fromMs)))),
    toMs: Math.ceil(Math.max(...lost.map(({ toMs }) => toMs))),
    nodes: [self],
    shards: { numbers: [...shardsOf(lost)].sort((a, b) => a - b), of: table.shards.length },
  };
}

const logLevels = { data_lost: 'error', replica_damaged: 'warn', data_quarantined: 'info' } as const;

function problemOf(
  incident: Incident,
  { files }: StoreIntegrity,
): Problem & { code: keyof typeof logLevels } {
  const { id, isLostDisk, losses = [] } = incident;
  const path = files.quarantinePath(id);
  const lost = unlistedLosses(incident);
  if (lost[0] !== undefined) {
    const [event, range] = isLostDisk
      ? ['was lost with the data directory', `before ${new Date(lost[0].toMs).toISOString()}`]
      : ['was damaged', `from ${formatRange(lost)}`];
    const message = `${files.name} ${event} and no other replica was in sync: samples ${range} may be missing in ${shardsOf(lost).size} of its shards. Restore a backup, or remove ${path} to accept the loss`;
    return { code: 'data_lost', severity: 'error', message };
  }
  const { size } = shardsOf(losses.filter(({ state }) => state !== 'repaired' && state !== 'lost'));
  if (size > 0) {
    const message = `${files.name} was damaged: ${size} of its shards are out of sync until they are repaired from other replicas`;
    return { code: 'replica_damaged', severity: 'warning', message };
  }
  const message =
    incident.gapId === undefined
      ? `${files.name} was damaged and has been repaired. Check the disk, then remove ${path}`
      : `${files.name} has lost samples. Check the disk, then remove ${path}, which also accepts the loss`;
  return { code: 'data_quarantined', severity: 'warning', message };
}
