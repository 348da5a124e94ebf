/** Silences in the Raft state: read on any node, changed by a proposal. */
import { randomUUID } from 'node:crypto';
import type { ClusterNode } from '../../cluster/index.ts';
import { type Clock, CodedError } from '../../lib/base/index.ts';
import {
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

export class SilenceStore {
  readonly #cluster: Pick<ClusterNode, 'keyed' | 'propose'>;
  readonly #clock: Clock;
  readonly #limits: SilenceLimits;

  constructor(
    cluster: Pick<ClusterNode, 'keyed' | 'propose'>,
    clock: Clock,
    limits: SilenceLimits = defaultSilenceLimits,
  ) {
    this.#limits = limits;
    this.#cluster = cluster;
    this.#clock = clock;
  }

  all(): readonly Silence[] {
    return [...this.#byId().values()];
  }

  #byId(): Map<string, Silence> {
    const silences = new Map<string, Silence>();
    for (const { key, payload } of this.#cluster.keyed('silence').entries()) {
      const { version, silence } = JSON.parse(decoder.decode(payload)) as {
        version: number;
        silence: Silence;
      };
      if (version !== formatVersion) {
        throw new CodedError('silence_format', `silence ${key} has format version ${version}`);
      }
      if (!silenceForgettable(silence, this.#clock.nowMs(), this.#limits.retentionMs))
        silences.set(key, silence);
    }
    return silences;
  }

  /** A new silence, or an edit of an old one. Rejects with BadSilenceError, SilenceNotFoundError, ProposalError. */
  async put(posted: unknown): Promise<string> {
    const request = parsePostedSilence(posted);
    return this.#commit(putSilence(this.#byId(), request, this.#clock.nowMs(), randomUUID, this.#limits));
  }

  /** Adds an entry of `all` from a backup under its old ID, unless that is known. Rejects like `put`. */
  async restore(backedUp: object): Promise<'added' | 'present' | 'expired'> {
    const silence = backedUp as Silence;
    const nowMs = this.#clock.nowMs();
    const { id, ...request } = parsePostedSilence(silenceView(silence, nowMs));
    if (this.#cluster.keyed('silence').get(id) !== undefined) return 'present';
    const wasNeverActive = request.endsAtMs <= request.startsAtMs;
    if (wasNeverActive || silenceForgettable(silence, nowMs, this.#limits.retentionMs)) return 'expired';
    const { put } = putSilence(
      this.#byId(),
      { ...request, id: '' },
      request.startsAtMs,
      () => id,
      this.#limits,
    );
    await this.#commit({ id, put: put.map((one) => ({ ...one, updatedAtMs: silence.updatedAtMs })) });
    return 'added';
  }

  /** One that has expired already stays as it is. Rejects with SilenceNotFoundError, ProposalError. */
  async expire(id: string): Promise<void> {
    const known = this.#byId().get(id);
    if (known !== undefined && silenceState(known, this.#clock.nowMs()) === 'expired') return;
    await this.#commit(expireSilence(this.#byId(), id, this.#clock.nowMs()));
  }

  async #commit({ id, put }: SilenceChange): Promise<string> {
    for (const silence of put) {
      const payload = encoder.encode(JSON.stringify({ version: formatVersion, silence }));
      const entry = { key: silence.id, payload, expiresAtMs: silence.endsAtMs + this.#limits.retentionMs };
      await this.#cluster.propose({ kind: 'setSilence', entry });
    }
    return id;
  }
}
