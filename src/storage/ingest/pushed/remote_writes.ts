/**
 * Where remote write and OTLP requests enter the cluster. The worker cuts a request into one part for each worker that owns
 * some of its series, forwards the parts undecoded, and sums their tallies. It keeps nothing for each series.
 */
import {
  cutWrite,
  cutWrite2,
  type PartChoice,
  type Parts,
  RemoteRequestError,
  type RemoteWriteMetrics,
  uncompressWrite,
} from '../../../formats/remote/index.ts';
import { type Clock, CodedError, errorText, type Logger, snappyCompress } from '../../../lib/base/index.ts';
import type {
  ClusterView,
  OtlpRequest,
  PeerChannel,
  RemoteWriteOutcome,
  RemoteWriteRequest,
} from '../../shards/index.ts';
import { type Router, routeDeadlineMs } from '../router.ts';
import { requestBytesMax, type SenderRules } from './decoders.ts';
import { decodeTally, encodePart, type ForwardedPart } from './part_codec.ts';
import { canPlaceAsSent, type Destination, PartPlacement } from './part_placement.ts';
import type { PartWriter } from './part_writer.ts';
import { emptyTally, responseOf, sumOf, type WriteTally } from './write_tally.ts';

/** The owner gets the time to report that its own deadline has passed. */
const forwardDeadlineMs = routeDeadlineMs + 3_000;

export interface RemoteWritesDeps {
  readonly view: ClusterView;
  readonly router: Pick<Router, 'isOwn' | 'owners'>;
  readonly peers: Pick<PeerChannel, 'workerOf' | 'write'>;
  readonly partWriter: PartWriter;
  readonly metrics: RemoteWriteMetrics;
  readonly clock: Clock;
  readonly log: Logger;
}

interface Received {
  readonly rules: SenderRules;
  /** The request as protobuf, which the next request may overwrite. Throws RemoteRequestError, as does `cut`. */
  readonly read: () => Uint8Array;
  readonly cut: (bytes: Uint8Array, choice: PartChoice) => Parts;
}

export class RemoteWrites {
  readonly #deps: RemoteWritesDeps;
  #ownsAll = false;

  constructor(deps: RemoteWritesDeps) {
    this.#deps = deps;
    this.#followView();
    deps.view.onUpdate(() => this.#followView());
  }

  /** Never rejects because of the request's content. */
  async write({ body, ...rules }: RemoteWriteRequest): Promise<RemoteWriteOutcome> {
    const { metrics } = this.#deps;
    const cut = rules.protocol === 1 ? cutWrite : cutWrite2;
    const tally = await this.#route({
      rules,
      read: () => uncompressWrite(body, requestBytesMax),
      cut,
    }).catch(unreadable);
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
    const tally = await readOtlpBody(body).then(
      (bytes) => this.#route({ rules, read: () => bytes, cut: cutOtlp }).catch(unreadable),
      (error: unknown): WriteTally => ({ ...emptyTally, decodeError: errorText(error) }),
    );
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
    if (this.#ownsAll || !canPlaceAsSent(rules)) return partWriter.write(sender, read(), {});
    const placement = new PartPlacement(view.table, rules, (owner, shard) =>
      router.isOwn(shard) ? undefined : peers.workerOf(owner, shard),
    );
    const tallies = Array.from(cut(read(), placement), ([part, bytes]) => {
      const destination = placement.destinations.get(part);
      return destination === undefined
        ? partWriter.write(sender, bytes, {})
        : this.#forward(destination, { sender, body: snappyCompress(bytes) });
    });
    return (await Promise.all(tallies)).reduce(sumOf);
  }

  async #forward({ owner, shards }: Destination, part: ForwardedPart): Promise<WriteTally> {
    const { router, peers, partWriter, metrics, clock, log } = this.#deps;
    const untilMs = clock.monotonicMs() + routeDeadlineMs;
    try {
      const response = peers.write(owner, shards[0] as number, encodePart(part), forwardDeadlineMs);
      return decodeTally(await router.owners.whileOwner(shards, owner, response));
    } catch (error) {
      const isExpected = error instanceof CodedError;
      metrics.failedForwards.inc({ reason: isExpected ? error.code : 'internal' });
      log[isExpected ? 'debug' : 'warn'](
        { owner, err: errorText(error) },
        'Failed to forward a part of a write; routing it again',
      );
      // The part's shards may have several owners by now, and rules must learn which series could not be stored.
      return partWriter.repeat(part, untilMs);
    }
  }
}

function unreadable(error: unknown): WriteTally {
  if (!(error instanceof RemoteRequestError)) throw error;
  return { ...emptyTally, decodeError: errorText(error) };
}
