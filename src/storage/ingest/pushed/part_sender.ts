/**
 * Sends parts to their owners. If an owner has offered a fingerprint key, each series is sent as a short fingerprint in
 * place of its labels. If the owner does not know some fingerprints, the part is sent again with the labels of those
 * series.
 */
import { Fingerprinter, type RemoteWriteMetrics, withFingerprints } from '../../../formats/remote/index.ts';
import { CodedError, type Random, snappyCompress } from '../../../lib/base/index.ts';
import { requestKinds } from '../../../lib/rpc/index.ts';
import { actorErrorCodes, type PeerChannel } from '../../shards/index.ts';
import { routeDeadlineMs } from '../router.ts';
import { isOtlp, type Sender } from './decoders.ts';
import { decodeResponse, encodePart, type PartResponse } from './part_codec.ts';
import type { PartNumber } from './part_order.ts';
import type { Destination } from './part_placement.ts';
import type { WriteTally } from './write_tally.ts';

/** This is 3 s longer than the owner's own deadline, so that the owner's timeout error can still arrive. */
const deadlineMs = routeDeadlineMs + 3_000;
/**
 * A restarted worker may get another port, which leaves its old key in the map. So the map is cleared at this size,
 * which is more than any cluster has workers.
 */
const keysMax = 16_384;

export interface OutgoingPart {
  readonly destination: Destination;
  readonly sender: Sender;
  /** The buffer is reused, so it must be read before `send` first awaits. */
  readonly bytes: Uint8Array;
  /** Returns the same bytes again, for a later attempt. */
  readonly cutAgain: () => Uint8Array;
}

export interface PartSenderDeps {
  readonly peers: Pick<PeerChannel, 'write' | 'reachesWorker'>;
  readonly metrics: RemoteWriteMetrics;
  readonly random: Random;
}

export class PartSender {
  readonly #deps: PartSenderDeps;
  readonly #entry: number;
  #lastNumber = 0;
  /** The fingerprint key that each worker has offered. */
  readonly #keys = new Map<string, { readonly hex: string; readonly fingerprinter: Fingerprinter }>();
  /**
   * For each pair of worker and sender, the number of the last part sent. The entry is deleted when that part has its
   * response.
   */
  readonly #unanswered = new Map<string, number>();

  constructor(deps: PartSenderDeps) {
    this.#deps = deps;
    this.#entry = deps.random.below(2 ** 47);
  }

  /** If the promise rejects, the owner may still have stored the part, or may store it later. */
  async send(part: OutgoingPart, signal: AbortSignal): Promise<WriteTally> {
    const { peers } = this.#deps;
    const { destination, sender } = part;
    // Until this worker knows how to reach each worker of the node, any of them may receive the part. Fingerprints and
    // the order of parts work only with one particular worker, so neither is used until then.
    const isKnown = peers.reachesWorker(destination.owner, destination.shards[0] as number);
    const stream = `${destination.worker} ${sender.key}`;
    const number = {
      entry: this.#entry,
      own: ++this.#lastNumber,
      previous: this.#unanswered.get(stream) ?? 0,
    };
    if (isKnown) this.#unanswered.set(stream, number.own);
    try {
      const hasFingerprints = isKnown && !isOtlp(sender.rules) && sender.rules.protocol === 1;
      const key = hasFingerprints ? this.#keys.get(destination.worker) : undefined;
      return await this.#deliver(part, number, key?.fingerprinter, signal);
    } finally {
      if (this.#unanswered.get(stream) === number.own) this.#unanswered.delete(stream);
    }
  }

  async #deliver(
    part: OutgoingPart,
    number: PartNumber,
    fingerprinter: Fingerprinter | undefined,
    signal: AbortSignal,
  ): Promise<WriteTally> {
    const { sender, bytes, cutAgain, destination } = part;
    const attempt = async (body: Uint8Array, hasLabels: boolean): Promise<PartResponse> => {
      // Only a part with labels is compressed, because fingerprints and sample values hardly shrink.
      const sent = { number, sender, isCompressed: hasLabels, body: hasLabels ? snappyCompress(body) : body };
      const response = decodeResponse(await this.#request(part, encodePart(sent), signal));
      this.#noteKey(destination.worker, response.key);
      return response;
    };
    let response = await (fingerprinter
      ? attempt(withFingerprints(bytes, fingerprinter), false)
      : attempt(bytes, true));
    if ('missing' in response && fingerprinter !== undefined) {
      this.#deps.metrics.resentParts.inc();
      response = await attempt(withFingerprints(cutAgain(), fingerprinter, response.missing), true);
    }
    // The owner has lost more series from its cache since the first attempt, so send the labels of all series.
    if ('missing' in response) response = await attempt(cutAgain(), true);
    if ('missing' in response)
      throw new CodedError(actorErrorCodes.unavailable, 'the owner asks for labels that it has');
    return response;
  }

  #request({ destination }: OutgoingPart, payload: Uint8Array, signal: AbortSignal): Promise<Uint8Array> {
    const { owner, shards } = destination;
    return this.#deps.peers.write(
      owner,
      { kind: requestKinds.part, shard: shards[0] as number, payload, deadlineMs },
      signal,
    );
  }

  #noteKey(worker: string, hex: string | undefined): void {
    if (hex === this.#keys.get(worker)?.hex) return;
    if (this.#keys.size >= keysMax) this.#keys.clear();
    if (hex === undefined) this.#keys.delete(worker);
    else this.#keys.set(worker, { hex, fingerprinter: new Fingerprinter(Buffer.from(hex, 'hex')) });
  }
}
