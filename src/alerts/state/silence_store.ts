/** Silences in the Raft state: read on any node, changed by a proposal. */
import { hash, randomUUID } from 'node:crypto';
import { type Consensus, entryVersion, type KeyedEntry, spaceLimits } from '../../cluster/index.ts';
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
  type SilenceRequest,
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
  // A stored silence may have half surrogate pairs. Such a matcher must match the U+FFFD in posted labels.
  const json = wellFormedJson(decoder.decode(payload));
  const { version, silence } = JSON.parse(json) as { version: number; silence: Silence };
  if (version === formatVersion) return silence;
  throw new CodedError('silence_format', `silence ${key} has format version ${version}`);
}

type Firing = NonNullable<Silence['acknowledges']>;

/** Has the form of a UUID, which Alertmanager's clients check. */
const acknowledgementId = ({ fingerprint, startsAtMs }: Firing, count: number): string =>
  hash('sha256', `${fingerprint} ${startsAtMs} ${count}`).replace(
    /^(.{8})(.{4}).(.{3}).(.{3})(.{12}).*/,
    '$1-$2-4$3-8$4-$5',
  );

const conflict = (id: string): CodedError =>
  new CodedError(
    'precondition_failed',
    `silence ${id} was changed by another request; repeat your change on its current version`,
  );

const acknowledgedBy = ({ createdBy }: Silence): CodedError =>
  new CodedError('already_acknowledged', `this alert is already acknowledged by ${createdBy}`);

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

  /**
   * A new silence, or an edit of an old one. `expected` is the `updatedAt` that the old one must still have. Rejects with
   * BadSilenceError, SilenceNotFoundError, ProposalError, or CodedError `precondition_failed` or `already_acknowledged`.
   */
  async put(posted: unknown, consumer?: string, expected?: string): Promise<string> {
    const request = { ...parsePostedSilence(posted), holder: consumer };
    const { acknowledges } = request;
    const newId = acknowledges ? () => this.#nextAcknowledgementId(acknowledges) : randomUUID;
    const change = putSilence(this, request, this.#clock.nowMs(), newId, this.#limits);
    const before = this.get(request.id);
    if (expected !== undefined && (before === undefined || Date.parse(expected) !== before.updatedAtMs))
      throw before ? conflict(before.id) : new BadSilenceError('If-Match needs the id of a silence');
    const rival = this.#rivalOf(request);
    if (rival !== undefined) throw acknowledgedBy(rival);
    return this.#commitWithinLimits(change, () => this.#commitChecked(change, expected ? before : undefined));
  }

  /** Nodes that acknowledge one firing at the same time choose the same ID, so Raft takes only the first. */
  #nextAcknowledgementId(firing: Firing): string {
    let count = 0;
    while (this.#raft.keyed('silence').get(acknowledgementId(firing, count)) !== undefined) count++;
    return acknowledgementId(firing, count);
  }

  /** Another acknowledgement of the same firing, whose start can move earlier but never later. */
  #rivalOf({ id, acknowledges: firing }: SilenceRequest): Silence | undefined {
    if (firing === undefined) return undefined;
    const nowMs = this.#clock.nowMs();
    return this.all().find(
      (other) =>
        other.id !== id &&
        other.acknowledges?.fingerprint === firing.fingerprint &&
        other.acknowledges.startsAtMs >= firing.startsAtMs &&
        silenceState(other, nowMs) !== 'expired',
    );
  }

  /** `unchanged` is the edited silence, if the change must fail once another has changed it. */
  async #commitChecked({ id, put }: SilenceChange, unchanged: Silence | undefined): Promise<string> {
    const [saved, ...replaced] = put as [Silence, ...Silence[]];
    const isNew = this.#raft.keyed('silence').get(id) === undefined;
    if (unchanged !== undefined) {
      // A replaced silence only gets a new version here. It must go on muting until its successor is stored.
      const next = isNew ? { ...unchanged, updatedAtMs: unchanged.updatedAtMs + 1 } : saved;
      const version = entryVersion(this.#raft.keyed('silence').get(unchanged.id));
      if (!(await this.#commitIf(next, version))) throw conflict(unchanged.id);
      if (!isNew) return id;
    }
    if (!isNew || saved.acknowledges === undefined) return this.#commit({ id, put });
    if (!(await this.#commitIf(saved, ''))) throw acknowledgedBy(this.get(id) ?? saved);
    return this.#commit({ id, put: replaced });
  }

  /** Resolves with whether the silence's entry still had that version. */
  async #commitIf(silence: Silence, expected: string): Promise<boolean> {
    const put = this.#entryOf(silence);
    await this.#raft.propose({ kind: 'updateEntryIf', update: { space: 'silence', put }, expected });
    return entryVersion(this.#raft.keyed('silence').get(silence.id)) === entryVersion(put);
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

  async #commitWithinLimits(change: SilenceChange, commit = () => this.#commit(change)): Promise<string> {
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
    return commit().finally(() => this.#read(change.id));
  }

  async #commit({ id, put }: SilenceChange): Promise<string> {
    for (const silence of put)
      await this.#raft.propose({ kind: 'setSilence', entry: this.#entryOf(silence) });
    return id;
  }
}
