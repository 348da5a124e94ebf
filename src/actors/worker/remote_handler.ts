/** A worker's handler for remote write, OTLP and remote read requests. */

import {
  admission,
  admitBatch,
  createRemoteWriteMetrics,
  loadOtlp,
  type RemoteWriteMetrics,
  type TranslatedOtlp,
} from '../../formats/remote/index.ts';
import { type Clock, errorText, type Logger, type Registry } from '../../lib/base/index.ts';
import { withOwnedMetadata } from '../../lib/model/index.ts';
import { type ReplyTo, settle } from '../../lib/runtime/index.ts';
import { type ReadDeps, RemoteReads } from '../../query/serving/index.ts';
import { nothingWritten, otlpOutcome, RemoteWrites, type Router } from '../../storage/ingest/index.ts';
import type { OtlpRequest, RemoteMessage, RemoteWriteOutcome } from '../../storage/shards/index.ts';

interface Deps extends ReadDeps {
  readonly router: Pick<Router, 'ingest'>;
  /** This worker's part of the node's memory limit. */
  readonly memoryBytes?: number;
  readonly registry: Registry;
  readonly clock: Clock;
  readonly log: Logger;
}

export class RemoteHandler {
  readonly #deps: Deps;
  readonly #metrics: RemoteWriteMetrics;
  readonly #writes: RemoteWrites;
  readonly #reads: RemoteReads;

  constructor(deps: Deps) {
    this.#deps = deps;
    this.#metrics = createRemoteWriteMetrics(deps.registry);
    this.#writes = new RemoteWrites(deps.router, this.#metrics, deps.memoryBytes);
    this.#reads = new RemoteReads(deps);
  }

  receive(message: RemoteMessage): void {
    switch (message.type) {
      case 'remoteWrite':
        settle(this.#writes.write(message.request), message.replyTo);
        break;
      case 'otlp':
        settle(this.#otlp(message.request), message.replyTo);
        break;
      case 'remoteRead':
        settleBytes(this.#reads.start(message.id, message.spec), message.replyTo, bodyOf);
        break;
      case 'remoteReadNext':
        settleBytes(this.#reads.next(message.id), message.replyTo, ({ bytes }) => bytes);
        break;
      case 'remoteReadEnd':
        this.#reads.end(message.id);
        break;
      case 'federate':
        settleBytes(this.#reads.federate(message.id, message.spec), message.replyTo, bodyOf);
        break;
    }
  }

  /**
   * Data that cannot be translated is logged and reported to the sender, and the rest is stored. Senders would otherwise
   * retry for ever.
   */
  async #otlp({ body, rules, ...sender }: OtlpRequest): Promise<RemoteWriteOutcome> {
    let translated: TranslatedOtlp;
    try {
      const { receiveOtlp } = await loadOtlp();
      translated = await receiveOtlp(body, rules, sender);
    } catch (error) {
      return { status: 400, message: errorText(error), ...nothingWritten };
    }
    const { refused, firstError } = translated;
    const admitted = admitBatch(translated.batch, admission(sender));
    if (firstError !== undefined)
      this.#deps.log.warn({ refused, err: firstError }, 'Dropped OTLP metrics that cannot be translated');
    const stored = await this.#deps.router.ingest(withOwnedMetadata(admitted.batch, sender.metadataOwner), {
      isPromised: true,
    });
    const outcome = otlpOutcome(translated, admitted, stored);
    const labels = { protocol: 'otlp' };
    this.#metrics.samples.inc(labels, outcome.samplesWritten + outcome.histogramsWritten);
    this.#metrics.refused.inc(labels, outcome.refused);
    return outcome;
  }
}

const bodyOf = (response: object): Uint8Array | undefined =>
  'body' in response && response.body instanceof Uint8Array ? response.body : undefined;

/** Replies with the promise's outcome, and transfers its bytes to the caller. */
function settleBytes<T>(
  promise: Promise<T>,
  replyTo: ReplyTo<T>,
  bytesOf: (response: T) => Uint8Array | undefined,
): void {
  promise.then(
    (response) => {
      const buffer = bytesOf(response)?.buffer;
      replyTo.ok(response, buffer instanceof ArrayBuffer && buffer.byteLength > 0 ? [buffer] : []);
    },
    (error: unknown) => replyTo.fail(error instanceof Error ? error : new Error(String(error))),
  );
}
