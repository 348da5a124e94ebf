/**
 * Runs on every node with `--take-over`. It asks the servers whether they run, proposes what follows from that, tells the
 * node whether to evaluate rules and send, and starts the imports that fall to this node.
 */
import { isLiving } from '../../cluster/index.ts';
import { CodedError, errorText, type Problem, repeat, type Timer } from '../../lib/base/index.ts';
import type { TakeoverView } from '../../server/api/index.ts';
import type { ImportDeps } from './deps.ts';
import { Importer } from './importer.ts';
import type { InheritedDirectory } from './inherited_directory.ts';
import {
  activeOn,
  eventsOf,
  isCutOff,
  keepsRunning,
  type NodeView,
  type Observation,
} from './machine/observations.ts';
import {
  type Holder,
  heartbeatMs,
  isSameHolder,
  mayHaveGoneBack,
  silenceMaxMs,
  type TakeoverState,
} from './machine/state.ts';
import { takeoverProblems, takeoverView } from './view.ts';

const tickMs = 500;
const probePauseMs = 2_000;
/** How long the rules of a restarted node wait for the first response of a server that may be unreachable. */
const firstProbeMsMax = 3_000;
/** For this long after it has first had a quorum, a node may find that the team had gone back to Prometheus. */
const newMs = 30_000;
const catchUpMs = 5_000;

export interface TakeoverDeps extends ImportDeps {
  readonly urls: readonly string[];
  /** Resolves with the program that responds at the URL. */
  readonly probe: (url: string, signal: AbortSignal) => Promise<'prometheus' | 'torchring'>;
  /** Resolves with the start of the Prometheus at the URL, or undefined if it has no Alertmanager. */
  readonly pagingSinceMs: (url: string, signal: AbortSignal) => Promise<number | undefined>;
  /** The node has the stores of an earlier run. */
  readonly hasStores: boolean;
  readonly inherited: InheritedDirectory | undefined;
  /** Called when `isWaiting` or `active` has changed. */
  readonly onChange: () => void;
}

export class Takeover {
  /** The node evaluates no rules and sends nothing. */
  isWaiting = true;
  /** When and why the cluster has taken over. */
  active: TakeoverState['active'];
  readonly #deps: TakeoverDeps;
  readonly #observations: Map<string, Observation>;
  readonly #startedMs: number;
  /** On the wall clock. */
  readonly #startedAtMs: number;
  readonly #stops: (() => void)[];
  #joinedMs = Number.POSITIVE_INFINITY;
  #importer: { readonly beganMs: number; readonly work: Importer } | undefined;
  #hasBeenInSync = false;
  /** The cluster existed before this process. */
  #wasRunning: boolean;

  constructor(deps: TakeoverDeps) {
    const { cluster, clock, log, urls } = deps;
    this.#deps = deps;
    this.#startedMs = clock.monotonicMs();
    this.#startedAtMs = Math.floor(clock.nowMs());
    this.#wasRunning = deps.hasStores && cluster.raft.group() !== undefined;
    this.#observations = new Map(urls.map((url) => [url, { url, heardMs: Math.floor(clock.nowMs()) }]));
    const failed = (error: unknown): void =>
      log.debug({ err: errorText(error) }, 'Failed to advance the takeover; retrying');
    const timers: Timer[] = [
      ...urls.map((url) =>
        repeat(
          clock,
          () => this.#probePauseMs(url),
          (signal) => this.#probe(url, signal),
        ),
      ),
      repeat(clock, tickMs, () => this.#decide()),
      repeat(clock, tickMs, (signal) => this.#advance(signal).catch(failed)),
    ];
    this.#stops = [
      ...timers.map((timer) => () => timer.cancel()),
      cluster.events.subscribe({ onEntries: (space) => (space === 'feature' ? this.#decide() : undefined) }),
      cluster.problems.watch(() => this.#problems()),
    ];
  }

  stop(): void {
    for (const stop of this.#stops) stop();
    this.#importer?.work.stop();
    this.#deps.inherited?.stop();
  }

  /** What `/-/in-sync` waits for. Once it has succeeded, nothing here takes the node out of a load balancer again. */
  pendingSync(): string | undefined {
    if (this.#deps.isShadow) return 'the removal of --shadow, because the takeover sends nothing until then';
    this.#hasBeenInSync ||= this.active !== undefined;
    return this.#hasBeenInSync ? undefined : 'the takeover';
  }

  view(): TakeoverView {
    const { store, clock, gaps, isShadow } = this.#deps;
    const lacksHistory = gaps.list.some(({ cause }) => cause === 'not_imported');
    const observations = [...this.#observations.values()];
    return takeoverView(store.state, { observations, nowMs: clock.nowMs(), lacksHistory, isShadow });
  }

  /** Takes over at once. Rejects with CodedError. */
  async force(): Promise<void> {
    const { cluster, store, clock } = this.#deps;
    if (!(await cluster.raft.catchUp(catchUpMs)) || store.state === undefined)
      throw new CodedError('unavailable', 'the takeover has not begun, or the cluster has no quorum');
    await store.apply({ type: 'forced', nowMs: Math.floor(clock.nowMs()) });
  }

  #probePauseMs(url: string): number {
    const { last, heardMs } = this.#observations.get(url) as Observation;
    if (last === undefined) return 0;
    const hasEnded = !this.isWaiting && this.#deps.clock.nowMs() - heardMs > silenceMaxMs;
    return hasEnded ? heartbeatMs : probePauseMs;
  }

  async #probe(url: string, signal: AbortSignal): Promise<void> {
    const { heardMs } = this.#observations.get(url) as Observation;
    const { probe, pagingSinceMs, clock, store } = this.#deps;
    const observation = await probe(url, signal)
      .then(async (last): Promise<Observation> => {
        if (last !== 'prometheus') return { url, last, heardMs };
        const nowMs = Math.floor(clock.nowMs());
        const isAsked = this.#isNew && mayHaveGoneBack(store.state, url, nowMs);
        const sinceMs = isAsked ? await pagingSinceMs(url, signal) : undefined;
        return { url, last, heardMs: nowMs, pagingSinceMs: sinceMs };
      })
      .catch((error): Observation => ({ url, last: 'failed', error: errorText(error), heardMs }));
    this.#observations.set(url, observation);
    if (!signal.aborted) this.#decide();
  }

  get #isNew(): boolean {
    return this.#deps.clock.monotonicMs() - this.#joinedMs < newMs;
  }

  #nodeView(): NodeView {
    const { cluster, clock } = this.#deps;
    const hasQuorum = !cluster.raft.lacksQuorum;
    if (hasQuorum && cluster.raft.leader() !== undefined)
      this.#joinedMs = Math.min(this.#joinedMs, clock.monotonicMs());
    const starts = cluster.members
      .all()
      .flatMap((member) => (isLiving(member.state) ? member.meta.startedAtMs : []));
    return {
      observations: [...this.#observations.values()],
      nowMs: Math.floor(clock.nowMs()),
      upSinceMs: this.#isNew ? Math.min(...starts) : undefined,
      hasQuorum,
    };
  }

  #decide(): void {
    const { cluster, store, clock, log, onChange } = this.#deps;
    const members = cluster.members.committed();
    this.#wasRunning ||= members.length > 0 && members.every(({ id }) => id !== cluster.nodeId);
    const view = this.#nodeView();
    const isAsking =
      clock.monotonicMs() - this.#startedMs < firstProbeMsMax && view.observations.some(({ last }) => !last);
    const found = isAsking ? undefined : activeOn(store.state, view);
    // A node that goes ahead without a quorum keeps the time at which it first did.
    const active = found && found !== store.state?.active ? (this.active ?? found) : found;
    const runsAnyway = !isAsking && keepsRunning(store.state, view, this.#wasRunning);
    const isWaiting = active === undefined && !runsAnyway;
    if (isWaiting === this.isWaiting && active?.sinceMs === this.active?.sinceMs) return;
    if (active !== undefined && active.sinceMs >= this.#startedAtMs)
      log.info({ cause: active.cause }, 'The cluster has taken over from Prometheus');
    [this.isWaiting, this.active] = [isWaiting, active];
    onChange();
  }

  async #advance(signal: AbortSignal): Promise<void> {
    const { cluster, store, clock, urls, config } = this.#deps;
    const meta = cluster.members.get(cluster.nodeId)?.meta;
    if (meta === undefined || cluster.raft.lacksQuorum) return;
    const self = { node: meta.id, startedAtMs: meta.startedAtMs };
    const view = this.#nodeView();
    for (const event of eventsOf(view)) await store.apply(event);
    const mayImport = meta.role === 'node' && config() !== undefined;
    const from = store.state?.importer;
    if (isCutOff(store.state, view)) await store.apply({ type: 'resigned', from: self });
    else if (mayImport && !this.#isRunning(from))
      await store.apply({
        type: 'claimed',
        holder: self,
        from,
        urls,
        wasRunning: this.#wasRunning,
        nowMs: Math.floor(clock.nowMs()),
      });
    if (signal.aborted) return;
    this.#followRole(self);
    if (mayImport) await this.#readDirectory(self, signal);
  }

  #isRunning(holder: Holder | undefined): boolean {
    const member = holder && this.#deps.cluster.members.get(holder.node);
    return member !== undefined && isLiving(member.state) && member.meta.startedAtMs === holder?.startedAtMs;
  }

  get #responding(): string[] {
    return [...this.#observations.values()].flatMap(({ url, last }) => (last === 'prometheus' ? url : []));
  }

  #followRole(self: Holder): void {
    const { state } = this.#deps.store;
    const beganMs = isSameHolder(state?.importer, self) ? state?.beganMs : undefined;
    if (beganMs === this.#importer?.beganMs) return;
    this.#importer?.work.stop();
    this.#importer =
      beganMs === undefined ? undefined : { beganMs, work: new Importer(this.#deps, () => this.#responding) };
  }

  async #readDirectory(self: Holder, signal: AbortSignal): Promise<void> {
    const { store, inherited, config } = this.#deps;
    const [{ state }, own] = [store, config()];
    if (state === undefined || own === undefined || inherited?.isDue(state) !== true) return;
    // Two imports of one time, from the two servers of a pair, would not see each other's samples.
    if (state.sources.some(({ url, missing }) => missing !== undefined && this.#responding.includes(url)))
      return;
    if (!this.#isRunning(state.reader))
      await store.apply({ type: 'readerChanged', holder: self, from: state.reader });
    if (isSameHolder(store.state?.reader, self) && !signal.aborted) void inherited.read(state, own, self);
  }

  /** The importer reports for the cluster, or every node while there is none. */
  #problems(): Problem[] {
    const { cluster, store, inherited } = this.#deps;
    const importer = store.state?.importer;
    const isReporter = importer?.node === cluster.nodeId || !this.#isRunning(importer);
    const own: Problem[] =
      inherited?.problem === undefined
        ? []
        : [{ code: 'takeover_incomplete', severity: 'warning', message: inherited.problem }];
    return isReporter ? [...takeoverProblems(this.view()), ...own] : own;
  }
}
