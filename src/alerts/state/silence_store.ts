/** Silences in the Raft state: read on any node, changed by a proposal. */
import { randomUUID } from 'node:crypto';
import { type Consensus, type KeyedEntry, spaceLimits } from '../../cluster/index.ts';
import { type Clock, CodedError, FairPool, type OnRefusal, wellFormedJson } from '../../lib/base/index.ts';
import {
  BadSilenceError,
  defaultSilenceLimits,
  expireSilence,
  parsePostedSilence,
  putSilence,
  type Silence,
  type SilenceChange,
  type SilenceLimits,
  silenceForgettable,
  silenceState,
  silenceView,
} from '../alertmanager/index.ts';

const formatVersion = 1;
const encoder = new TextEncoder();
const decoder = new TextDecoder();

/** A Raft command holds 1 MiB, including the key and its own fields. */
const entryBytesMax = 1024 * 1024 - 128;
const silencesMax = 50_000;
const totalBytes = { limit: 64 * 1024 * 1024 };

function decode({ key, payload }: KeyedEntry): Silence {
  // Releases before 0.10.0 stored half surrogate pairs. Such a matcher must match the U+FFFD in posted labels.
  const json = wellFormedJson(decoder.decode(payload));
  const { version, silence } = JSON.parse(json) as { version: number; silence: Silence };
  if (version === formatVersion) return silence;
  throw new CodedError('silence_format', `silence ${key} has format version ${version}`);
}

export class SilenceStore {
  readonly #raft: Consensus;
  readonly #clock: Clock;
  readonly #limits: SilenceLimits;
  readonly #onRefusal: OnRefusal | undefined;
  /** Decoded once, when they change. */
  readonly #silences = new Map<string, Silence>();
  /** Both pools include the silences that this node is still committing. */
  readonly #count = new FairPool<string>();
  readonly #bytes = new FairPool<string>();
  #mark: object | undefined;

  constructor(
    raft: Consensus,
    clock: Clock,
    limits: SilenceLimits = defaultSilenceLimits,
    onRefusal?: OnRefusal,
  ) {
    this.#onRefusal = onRefusal;
    this.#limits = limits;
    this.#raft = raft;
    this.#clock = clock;
  }

  all(): readonly Silence[] {
    this.#catchUp();
    return [...this.#silences.values()].filter((silence) => this.#isRetained(silence));
  }

  get(id: string): Silence | undefined {
    this.#catchUp();
    const silence = this.#silences.get(id);
    return silence && this.#isRetained(silence) ? silence : undefined;
  }

  counts(): Record<string, number> {
    const counts = { active: 0, pending: 0, expired: 0 };
    const nowMs = this.#clock.nowMs();
    for (const silence of this.all()) counts[silenceState(silence, nowMs)]++;
    return counts;
  }

  #isRetained(silence: Silence): boolean {
    return !silenceForgettable(silence, this.#clock.nowMs(), this.#limits.retentionMs);
  }

  #catchUp(): void {
    const space = this.#raft.keyed('silence');
    const changes = space.changesSince?.(this.#mark);
    const ids =
      changes?.keys ?? new Set([...this.#silences.keys(), ...Array.from(space.entries(), ({ key }) => key)]);
    for (const id of ids) this.#read(id);
    this.#mark = changes?.mark;
  }

  #read(id: string): void {
    const entry = this.#raft.keyed('silence').get(id);
    const silence = entry && decode(entry);
    if (entry === undefined || silence === undefined || !this.#isRetained(silence)) {
      for (const index of [this.#silences, this.#count, this.#bytes]) index.delete(id);
    } else {
      this.#silences.set(id, silence);
      this.#hold(entry, silence.holder);
    }
  }

  #hold({ key, payload }: KeyedEntry, consumer = ''): void {
    this.#count.set(key, consumer);
    this.#bytes.set(key, consumer, payload.length);
  }

  /** A new silence, or an edit of an old one. Rejects with BadSilenceError, SilenceNotFoundError, ProposalError. */
  async put(posted: unknown, consumer?: string): Promise<string> {
    const request = { ...parsePostedSilence(posted), holder: consumer };
    return this.#commitWithinLimits(putSilence(this, request, this.#clock.nowMs(), randomUUID, this.#limits));
  }

  /** Restores a backed-up item of `all` under its original ID, unless that ID exists. Rejects like `put`. */
  async restore(backedUp: object): Promise<'added' | 'present' | 'expired'> {
    const silence = backedUp as Silence;
    const nowMs = this.#clock.nowMs();
    const { id, ...request } = parsePostedSilence(silenceView(silence, nowMs));
    if (this.#raft.keyed('silence').get(id) !== undefined) return 'present';
    const wasNeverActive = request.endsAtMs <= request.startsAtMs;
    if (wasNeverActive || silenceForgettable(silence, nowMs, this.#limits.retentionMs)) return 'expired';
    const { put } = putSilence(
      this,
      { ...request, id: '', holder: silence.holder },
      request.startsAtMs,
      () => id,
      this.#limits,
    );
    await this.#commitWithinLimits({
      id,
      put: put.map((one) => ({ ...one, updatedAtMs: silence.updatedAtMs })),
    });
    return 'added';
  }

  /** Does nothing if the silence has already expired. Rejects with SilenceNotFoundError, ProposalError. */
  async expire(id: string): Promise<void> {
    const known = this.get(id);
    if (known !== undefined && silenceState(known, this.#clock.nowMs()) === 'expired') return;
    await this.#commit(expireSilence(this, id, this.#clock.nowMs()));
  }

  /** The entries that expire these silences, for a caller that commits them itself. */
  expiredEntries(ids: readonly string[]): KeyedEntry[] {
    const nowMs = this.#clock.nowMs();
    return ids
      .flatMap((id) => this.get(id) ?? [])
      .filter((silence) => silenceState(silence, nowMs) !== 'expired')
      .flatMap(({ id }) => expireSilence(this, id, nowMs).put)
      .map((silence) => this.#entryOf(silence));
  }

  #entryOf(silence: Silence): KeyedEntry {
    const payload = encoder.encode(JSON.stringify({ version: formatVersion, silence }));
    return { key: silence.id, payload, expiresAtMs: silence.endsAtMs + this.#limits.retentionMs };
  }

  #refusalOf({ key, payload }: KeyedEntry, consumer: string): string | undefined {
    const ceiling = spaceLimits.silence.entries;
    const limit = Math.min(this.#limits.countMax || silencesMax, silencesMax);
    if (!this.#count.admits({ limit, ceiling }, key, consumer))
      return `exceeded maximum number of silences: ${this.#count.used} (limit: ${limit})`;
    if (this.#bytes.admits(totalBytes, key, consumer, payload.length)) return undefined;
    return `exceeded maximum size of all silences: ${this.#bytes.used + payload.length} bytes (limit: ${totalBytes.limit} bytes)`;
  }

  async #commitWithinLimits(change: SilenceChange): Promise<string> {
    const silence = change.put[0] as Silence;
    const [entry, consumer = ''] = [this.#entryOf(silence), silence.holder];
    if (entry.payload.length > entryBytesMax)
      throw new BadSilenceError(
        `silence exceeded maximum size: ${entry.payload.length} bytes (limit: ${entryBytesMax} bytes)`,
      );
    this.#catchUp();
    // Raft removes a silence some time after its retention has ended.
    if (this.#refusalOf(entry, consumer) !== undefined)
      for (const old of this.#silences.values()) if (!this.#isRetained(old)) this.#read(old.id);
    const refusal = this.#refusalOf(entry, consumer);
    if (refusal !== undefined) {
      this.#onRefusal?.('silences', consumer);
      throw new BadSilenceError(refusal);
    }
    this.#hold(entry, consumer);
    return this.#commit(change).finally(() => this.#read(change.id));
  }

  async #commit({ id, put }: SilenceChange): Promise<string> {
    for (const silence of put)
      await this.#raft.propose({ kind: 'setSilence', entry: this.#entryOf(silence) });
    return id;
  }
}
