/** Sends parts to their owners: with fingerprints where the owner has offered its key, and again with the labels that it lacks. */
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

/** The owner gets the time to report that its own deadline has passed. */
const deadlineMs = routeDeadlineMs + 3_000;
/** A restarted worker may get another port, so keys are forgotten when there are more than any cluster has workers. */
const keysMax = 16_384;

export interface OutgoingPart {
  readonly destination: Destination;
  readonly sender: Sender;
  /** Only valid during the call. */
  readonly bytes: Uint8Array;
  /** The same bytes at a later time. */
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
  /** By worker. */
  readonly #keys = new Map<string, { readonly hex: string; readonly fingerprinter: Fingerprinter }>();
  /** By worker and sender: the number of the last part, until it has its response. */
  readonly #unanswered = new Map<string, number>();

  constructor(deps: PartSenderDeps) {
    this.#deps = deps;
    this.#entry = deps.random.below(2 ** 47);
  }

  /** After a rejection the part may still be stored. */
  async send(part: OutgoingPart, signal: AbortSignal): Promise<WriteTally> {
    const { peers } = this.#deps;
    const { destination, sender } = part;
    // Until a node's workers are known, any of them may get a part, and each has its own key and order.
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
      // Fingerprints and values do not compress.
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
    // The owner has replaced its cache meanwhile.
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
