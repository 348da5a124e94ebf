/**
 * Where remote write and OTLP requests enter the cluster. The worker cuts a request into one part for each worker that owns
 * some of its series, forwards the parts undecoded, and sums their tallies. It keeps nothing for each series.
 */
import {
  cutWrite,
  cutWrite2,
  type Parts,
  RemoteRequestError,
  uncompressWrite,
} from '../../../formats/remote/index.ts';
import { type Clock, CodedError, errorText, type Logger } from '../../../lib/base/index.ts';
import type {
  ClusterView,
  OtlpRequest,
  PeerChannel,
  RemoteWriteOutcome,
  RemoteWriteRequest,
} from '../../shards/index.ts';
import { type Router, routeDeadlineMs } from '../router.ts';
import { requestBytesMax, type SenderRules } from './decoders.ts';
import { type Cut, canPlaceAsSent, PartPlacement } from './part_placement.ts';
import { type OutgoingPart, PartSender, type PartSenderDeps } from './part_sender.ts';
import type { PartWriter } from './part_writer.ts';
import { responseOf, sumOf, tallyOfError, type WriteTally } from './write_tally.ts';

export interface RemoteWritesDeps extends PartSenderDeps {
  readonly view: ClusterView;
  readonly router: Pick<Router, 'isOwn' | 'owners'>;
  readonly peers: PartSenderDeps['peers'] & Pick<PeerChannel, 'workerOf'>;
  readonly partWriter: PartWriter;
  readonly clock: Clock;
  readonly log: Logger;
}

interface Received {
  readonly rules: SenderRules;
  /** The request as protobuf, which the next request may overwrite. Throws RemoteRequestError. */
  readonly read: () => Uint8Array;
  readonly cut: Cut;
}

export class RemoteWrites {
  readonly #deps: RemoteWritesDeps;
  readonly #sender: PartSender;
  #ownsAll = false;
  /** Resolves when the last OTLP request has been read. */
  #lastOtlp: Promise<unknown> = Promise.resolve();

  constructor(deps: RemoteWritesDeps) {
    this.#deps = deps;
    this.#sender = new PartSender(deps);
    this.#followView();
    deps.view.onUpdate(() => this.#followView());
  }

  /** Never rejects because of the request's content. */
  async write({ body, ...rules }: RemoteWriteRequest): Promise<RemoteWriteOutcome> {
    const { metrics, log } = this.#deps;
    const cut = rules.protocol === 1 ? cutWrite : cutWrite2;
    const tally = await this.#route({
      rules,
      read: () => uncompressWrite(body, requestBytesMax),
      cut,
    }).catch((error: unknown) => tallyOfError(error, log));
    metrics.invalidLabels.inc(tally.rejected);
    return this.#respond(rules.protocol, tally);
  }

  /**
   * Data that cannot be translated is logged and reported to the sender, and the rest is stored. Senders would otherwise
   * retry for ever.
   */
  async writeOtlp({ body, ...rules }: OtlpRequest): Promise<RemoteWriteOutcome> {
    const { partWriter, log } = this.#deps;
    const { readOtlpBody, cutOtlp } = await partWriter.decoders.loadOtlp();
    const reading = readOtlpBody(body);
    // A small request is uncompressed sooner, and must not overtake a large one.
    const inTurn = Promise.allSettled([reading, this.#lastOtlp]).then(() => undefined);
    this.#lastOtlp = inTurn;
    await inTurn;
    const tally = await reading
      .then((bytes) => this.#route({ rules, read: () => bytes, cut: cutOtlp }))
      .catch((error: unknown) => tallyOfError(error, log));
    if (tally.untranslated !== undefined) {
      const { points, reason } = tally.untranslated;
      log.warn({ refused: points, err: reason }, 'Dropped OTLP metrics that cannot be translated');
    }
    return this.#respond('otlp', tally);
  }

  #respond(protocol: 1 | 2 | 'otlp', tally: WriteTally): RemoteWriteOutcome {
    const { samples, refused } = this.#deps.metrics;
    const response = responseOf(tally, protocol === 2);
    samples.inc({ protocol: String(protocol) }, response.samplesWritten + response.histogramsWritten);
    refused.inc({ protocol: String(protocol) }, response.refused);
    return response;
  }

  #followView(): void {
    const { view, router } = this.#deps;
    this.#ownsAll = view.table.shards.every((_, shard) => router.isOwn(shard));
  }

  async #route({ rules, read, cut }: Received): Promise<WriteTally> {
    const { view, router, peers, partWriter } = this.#deps;
    const sender = { rules, key: JSON.stringify(rules) };
    if (this.#ownsAll || !canPlaceAsSent(rules)) return partWriter.write(sender, read());
    const placement = new PartPlacement(view.table, rules, (owner, shard) =>
      router.isOwn(shard) ? undefined : peers.workerOf(owner, shard),
    );
    const parts = placement.cut(read(), cut);
    let copies: Parts | undefined;
    // Few parts are needed twice, and cutting the request again for those costs less than keeping them all.
    const cutAgain = (part: number): Uint8Array => {
      copies ??= new Map(
        Array.from(placement.cut(read(), cut), ([at, bytes]) => [at, new Uint8Array(bytes)]),
      );
      return copies.get(part) as Uint8Array;
    };
    const tallies = Array.from(parts, ([part, bytes]) => {
      const destination = placement.destinations.get(part);
      return destination === undefined
        ? partWriter.write(sender, bytes)
        : this.#forward({ destination, sender, bytes, cutAgain: () => cutAgain(part) });
    });
    return (await Promise.all(tallies)).reduce(sumOf);
  }

  async #forward(part: OutgoingPart): Promise<WriteTally> {
    const { router, partWriter, metrics, clock, log } = this.#deps;
    const { owner, shards } = part.destination;
    const untilMs = clock.monotonicMs() + routeDeadlineMs;
    const abandoned = new AbortController();
    try {
      const tally = await router.owners.whileOwner(shards, owner, this.#sender.send(part, abandoned.signal));
      if (tally.isOwnerFull) metrics.failedForwards.inc({ reason: 'owner_full' });
      return tally;
    } catch (error) {
      abandoned.abort(error);
      if (error instanceof RemoteRequestError || !(error instanceof CodedError))
        return tallyOfError(error, log);
      metrics.failedForwards.inc({ reason: error.code });
      log.debug({ owner, err: errorText(error) }, 'Failed to forward a part of a write; routing it again');
      // The part's shards may have several owners by now, and rules must learn which series could not be stored.
      return partWriter
        .repeat(part.sender, part.cutAgain, untilMs)
        .catch((cause: unknown) => tallyOfError(cause, log));
    }
  }
}
