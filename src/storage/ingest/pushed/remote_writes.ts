/**
 * Receives remote write and OTLP requests, and distributes their series in the cluster. The files of this folder use
 * these terms:
 *
 * - The entry worker is the worker that received the HTTP request. It keeps no state for each series.
 * - A part is the piece of a request whose series belong to one worker, the part's owner. The entry worker cuts the
 *   request into parts and forwards them without decoding them.
 * - A sender stands for all clients whose requests have the same settings, such as protocol, tenant and relabeling.
 * - A tally counts the samples of a part that were stored or refused. The sum of the tallies gives the HTTP response.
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
  /** Returns the uncompressed protobuf, in a buffer that the next request may overwrite. Throws RemoteRequestError. */
  readonly read: () => Uint8Array;
  readonly cut: Cut;
}

export class RemoteWrites {
  /** The time that this worker has spent on cutting requests and forwarding their parts. */
  entryMs = 0;
  readonly #deps: RemoteWritesDeps;
  readonly #sender: PartSender;
  #ownsAll = false;
  /** Resolves when the bodies of all OTLP requests received so far have been read. */
  #lastOtlp: Promise<unknown> = Promise.resolve();

  constructor(deps: RemoteWritesDeps) {
    this.#deps = deps;
    this.#sender = new PartSender(deps);
    this.#followView();
    deps.view.onUpdate(() => this.#followView());
  }

  /** An invalid request resolves to a response with status 400. It does not reject the promise. */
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
   * Data points that cannot be translated to Prometheus samples are logged and reported to the client, and the rest is
   * stored. If they failed the request, the client would retry it for ever.
   */
  async writeOtlp({ body, ...rules }: OtlpRequest): Promise<RemoteWriteOutcome> {
    const { partWriter, log } = this.#deps;
    const { readOtlpBody, cutOtlp } = await partWriter.decoders.loadOtlp();
    const reading = readOtlpBody(body);
    // Decompression is asynchronous, so a small request could overtake an earlier large one. Its samples must not be
    // stored first.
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
    const parts = this.#timed(() => placement.cut(read(), cut));
    let copies: Parts | undefined;
    // A part is needed again only if it has to be resent. That is rare, so cutting the request a second time is cheaper
    // than copying every part in advance.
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
        : this.#timed(() => this.#forward({ destination, sender, bytes, cutAgain: () => cutAgain(part) }));
    });
    return (await Promise.all(tallies)).reduce(sumOf);
  }

  #timed<T>(work: () => T): T {
    const { clock } = this.#deps;
    const startMs = clock.monotonicMs();
    const result = work();
    this.entryMs += clock.monotonicMs() - startMs;
    return result;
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
      // Decode the part here and let the router store it. Its shards may have moved to several owners by now. The
      // router also records the series that it cannot store, which rules check before they resolve an alert.
      return partWriter
        .repeat(part.sender, part.cutAgain, untilMs)
        .catch((cause: unknown) => tallyOfError(cause, log));
    }
  }
}
