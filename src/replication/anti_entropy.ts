/**
 * Whether the replicas of a shard have the same: in the background an owner asks the in-sync set, span after span of
 * time, for a few numbers, once nothing more is expected there. Nothing should ever differ. What does is said,
 * counted, and mended.
 */

import {
  type Clock,
  CodedError,
  Counter,
  errorText,
  type Logger,
  Pace,
  type Registry,
  type Timer,
} from '../base/index.ts';
import type { ClusterView, HostedShards, PeerChannel } from '../shards/index.ts';
import {
  addDigests,
  compareKind,
  type Digest,
  type DigestRequest,
  decodeDigest,
  decodeDigestRequest,
  decodeExpiry,
  digestOf,
  encodeDigest,
  encodeDigestRequest,
  encodeExpiry,
  isSameDigest,
} from './digest.ts';
import { spansOf } from './repair/spans.ts';

/** Short enough for a busy shard to be read at once, and long enough for reading a run of samples to be worth it. */
const spanMs = 15 * 60_000;
/** What is older is rarely written any more. */
const settleMs = 5 * 60_000;
/** Of an ownership that begins. */
const firstLookBackMs = 2 * 60 * 60_000;
const stepMs = 500;
/** An out-of-order sample, or a deletion, may have reached one of two only. */
const againMs = 30_000;
const looksMax = 4;
/** Replicas apply the retention time at different moments. */
const expiryMarginMs = 10 * 60_000;
const deadlineMs = 20_000;

interface Progress {
  readonly epoch: number;
  /** Everything before is compared. */
  fromMs: number;
  /** How often this span was found different. */
  differences: number;
  notBeforeMs: number;
}

type Shards = Pick<HostedShards, 'isMine' | 'store' | 'retainedFromMs'> & {
  host(shard: number): Promise<unknown>;
};

interface Deps {
  readonly peers: Pick<PeerChannel, 'execute'>;
  readonly clock: Clock;
  readonly log: Logger;
  readonly registry: Registry;
  /** Has a node and this one give each other what they have of the shard. */
  readonly mend: (shard: number, node: string) => void;
}

export class AntiEntropy {
  readonly #view: ClusterView;
  readonly #hosted: Shards;
  readonly #deps: Deps;
  readonly #progress = new Map<number, Progress>();
  readonly #spans: Counter;
  readonly #differences: Counter;
  readonly #stopped = new AbortController();
  #timer: Timer | undefined;

  constructor(view: ClusterView, hosted: Shards, deps: Deps) {
    this.#view = view;
    this.#hosted = hosted;
    this.#deps = deps;
    const registers = [deps.registry];
    this.#spans = new Counter({
      name: 'torchring_replication_compared_spans_total',
      help: 'Time ranges compared with another replica by anti-entropy.',
      registers,
    });
    this.#differences = new Counter({
      name: 'torchring_replication_differences_total',
      help: 'Time ranges in which anti-entropy found a replica to differ.',
      registers,
    });
  }

  start(): void {
    this.#timer = this.#deps.clock.after(stepMs, () => {
      this.#step()
        .catch((error: unknown) =>
          this.#deps.log.debug({ err: errorText(error) }, 'Anti-entropy check failed'),
        )
        .finally(() => {
          if (!this.#stopped.signal.aborted) this.start();
        });
    });
  }

  stop(): void {
    this.#stopped.abort(new CodedError('canceled', 'the worker is stopping'));
    this.#timer?.cancel();
  }

  /** The other side: an encoded digest of what is asked for, if this node is in sync. */
  async answer(payload: Uint8Array): Promise<Uint8Array<ArrayBuffer>> {
    const request = decodeDigestRequest(payload);
    const { self, table } = this.#view;
    const { epoch, inSync = [] } = table.shards[request.shard] ?? {};
    const isComparable = epoch === request.epoch && inSync.includes(self);
    if (!isComparable) return encodeDigest(undefined);
    const retainedFromMs = await this.#hosted.retainedFromMs(request.shard);
    if (request.fromMs < retainedFromMs) return encodeExpiry(retainedFromMs);
    return encodeDigest(await this.#digest(request));
  }

  /**
   * The nodes whose samples differ from this one's, each with a text that stays the same while the difference does. What
   * any replica's retention does not keep is left out. Rejects when a node cannot be compared now.
   */
  async differences(range: DigestRequest, nodes: readonly string[]): Promise<Map<string, string>> {
    const retainedFromMs = Math.ceil(await this.#hosted.retainedFromMs(range.shard));
    const request = { ...range, fromMs: Math.max(range.fromMs, retainedFromMs + expiryMarginMs) };
    const found = new Map<string, string>();
    if (request.fromMs > request.toMs || nodes.length === 0) return found;
    const [mine, ...responses] = await Promise.all([
      this.#digest(request),
      ...nodes.map((node) => this.#ask(node, request)),
    ]);
    const expiredMs = Math.max(...responses.map((response) => decodeExpiry(response) ?? 0));
    if (expiredMs > request.fromMs)
      return this.differences({ ...range, fromMs: expiredMs + expiryMarginMs }, nodes);
    for (const [i, node] of nodes.entries()) {
      const theirs = decodeDigest(responses[i] as Uint8Array);
      if (theirs === undefined) throw new CodedError('unavailable', `${node} is not in sync`);
      if (!isSameDigest(mine, theirs))
        found.set(node, `${mine.samples - theirs.samples}/${(mine.low - theirs.low) | 0}`);
    }
    this.#spans.inc(nodes.length);
    return found;
  }

  /** Reports a confirmed difference and merges the two replicas. */
  async repair({ shard, fromMs }: DigestRequest, node: string): Promise<void> {
    this.#differences.inc();
    const span = new Date(fromMs).toISOString();
    this.#deps.log.error({ shard, node, span }, 'Anti-entropy found a replica that differs from its owner');
    await this.#hosted.host(shard);
    this.#deps.mend(shard, node);
  }

  async #digest(request: DigestRequest): Promise<Digest> {
    const store = this.#hosted.store(request.shard);
    const pace = new Pace(this.#deps.clock, this.#stopped.signal);
    let digest: Digest = { samples: 0, low: 0, high: 0 };
    for (const { fromMs, toMs } of spansOf(request, store?.stats()))
      digest = addDigests(digest, await digestOf((await store?.select([], fromMs, toMs)) ?? [], pace));
    return digest;
  }

  async #step(): Promise<void> {
    const nowMs = this.#deps.clock.nowMs();
    const { self, table, isUnlisted } = this.#view;
    // Shards that are not open count too: the owner may have lost all of one.
    for (const [shard, { owner, epoch, inSync }] of table.shards.entries()) {
      if (owner !== self || !this.#hosted.isMine(shard)) continue;
      const others = inSync.filter((node) => node !== self && this.#view.isLive(node));
      if (isUnlisted || others.length === 0) continue;
      const progress = this.#progressOf(shard, epoch, nowMs);
      if (progress.fromMs + spanMs > nowMs - settleMs || progress.notBeforeMs > nowMs) continue;
      // The next step looks at others first.
      progress.notBeforeMs = nowMs + 1;
      await this.#compare(shard, progress, others);
      return;
    }
  }

  #progressOf(shard: number, epoch: number, nowMs: number): Progress {
    let progress = this.#progress.get(shard);
    if (progress?.epoch !== epoch) {
      const fromMs = Math.floor((nowMs - firstLookBackMs) / spanMs) * spanMs;
      progress = { epoch, fromMs, differences: 0, notBeforeMs: 0 };
      this.#progress.set(shard, progress);
    }
    return progress;
  }

  async #compare(shard: number, progress: Progress, others: readonly string[]): Promise<void> {
    const { epoch, fromMs } = progress;
    const request = { shard, epoch, fromMs, toMs: fromMs + spanMs - 1 };
    const different = [...(await this.differences(request, others)).keys()];
    if (different.length > 0 && ++progress.differences < looksMax) {
      progress.notBeforeMs = this.#deps.clock.nowMs() + againMs;
      return;
    }
    progress.differences = 0;
    progress.fromMs += spanMs;
    for (const node of different) await this.repair(request, node);
  }

  async #ask(nodeId: string, request: DigestRequest): Promise<Uint8Array> {
    const payload = encodeDigestRequest(request);
    const execution = { nodeId, kind: compareKind, shards: [request.shard], payload, deadlineMs };
    const [answer] = await this.#deps.peers.execute(execution);
    return answer ?? encodeDigest(undefined);
  }
}
