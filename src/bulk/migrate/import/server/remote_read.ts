/** Reads by Prometheus' remote read protocol: as streamed chunks where the server offers them, or else as samples. */
import { chunkedSeries, encodeReadRequest, sampledSeries } from '../../../../formats/remote/index.ts';
import { errorText, InputBudget, InputLimitError, snappySize } from '../../../../lib/base/index.ts';
import type { Reply } from '../../../../lib/http/index.ts';
import { type ExternalLabels, onOwnLabel, type SeriesClass, seriesClasses } from './external_labels.ts';
import type { Protocol, Selection, SeriesSink } from './protocol.ts';
import { incompleteResponse, SourceError } from './source_error.ts';
import { type BodyReader, type SourceServer, wholeBody, wholeBodyBytesMax } from './source_server.ts';

const headers = {
  'content-type': 'application/x-protobuf',
  'content-encoding': 'snappy',
  'accept-encoding': 'snappy',
  'x-prometheus-remote-read-version': '0.1.0',
};
const crcBytes = 4;
/** The default of `chunked_read_limit`. */
const frameBytesMax = 50_000_000;

export class RemoteRead implements Protocol {
  readonly name = 'remote read';
  readonly #server: SourceServer;
  readonly #external: ExternalLabels;
  readonly #classes: readonly SeriesClass[];
  #isStreamed = false;

  /** `external` are the labels to remove, and `ambiguous` the names of those that some series has of its own. */
  constructor(server: SourceServer, external: ExternalLabels, ambiguous: ReadonlySet<string> = new Set()) {
    this.#server = server;
    this.#external = external;
    this.#classes = seriesClasses(external, ambiguous);
  }

  /** A stream costs the server little memory. It is still kept to seconds, since Prometheus cannot truncate its head meanwhile. */
  get requestSamples(): number {
    return this.#isStreamed ? 20_000_000 : 1_000_000;
  }

  async read(
    { matchers: given, range, isDivisible }: Selection,
    sink: SeriesSink,
    signal: AbortSignal,
  ): Promise<void> {
    const own = given.map((matcher) =>
      Object.hasOwn(this.#external, matcher.name) ? onOwnLabel(matcher) : matcher,
    );
    for (const [request, { matchers, stored }] of this.#classes.entries()) {
      const body = encodeReadRequest({
        matchers: [...own, ...matchers],
        fromMs: range.minMs,
        toMs: range.maxMs,
      });
      await this.#server.request(
        { path: '/api/v1/read', headers, body, isDivisible },
        (reply) => {
          sink.begin?.(request);
          return this.#readerFor(reply, sink, stored);
        },
        signal,
      );
    }
  }

  #readerFor(reply: Reply, sink: SeriesSink, stored: SeriesClass['stored']): BodyReader<void> {
    const type = String(reply.headers['content-type']);
    this.#isStreamed = type.startsWith('application/x-streamed-protobuf');
    if (this.#isStreamed) {
      return new FrameReader((frames) => {
        for (const { labels, chunks } of decoded(chunkedSeries(frames, frameBytesMax, true), frames))
          sink.chunks(stored(labels), chunks);
      });
    }
    if (!type.startsWith('application/x-protobuf'))
      throw new SourceError('fatal', `the response has the type ${type}, which is not that of remote read`);
    return wholeBody((body) => {
      if (isTooLarge(body))
        throw new SourceError('limit', `the response is larger than ${wholeBodyBytesMax >> 20} MiB`);
      for (const series of decoded(sampledSeries(body, wholeBodyBytesMax, true), body))
        sink.columns({ ...series, labels: stored(series.labels) });
    });
  }
}

function isTooLarge(body: Uint8Array): boolean {
  try {
    return snappySize(body) > wholeBodyBytesMax;
  } catch {
    // Decoding reports the damage.
    return false;
  }
}

/** Turns the decoder's errors into those of an incomplete response. Errors of the loop that consumes the items stay as they are. */
function* decoded<T>(items: Iterable<T>, bytes: Uint8Array): Generator<T> {
  try {
    yield* items;
  } catch (error) {
    if (error instanceof InputLimitError) throw error;
    throw incompleteResponse(appendedText(bytes) ?? errorText(error));
  }
}

/** A server that fails in mid-stream appends its error as a line of text. */
function appendedText(bytes: Uint8Array): string | undefined {
  return /[ -~]{12,}\n$/.exec(Buffer.from(bytes.subarray(-1000)).toString('latin1'))?.[0];
}

/** Passes on runs of complete frames. A frame is its length as a varint, a checksum and a message. */
class FrameReader implements BodyReader<void> {
  readonly #onFrames: (frames: Uint8Array) => void;
  #pending: Uint8Array[] = [];
  #pendingBytes = 0;
  #budget = new InputBudget('a frame of the response');
  /** The first pending frame has at least this size. */
  #neededBytes = 1;

  constructor(onFrames: (frames: Uint8Array) => void) {
    this.#onFrames = onFrames;
  }

  take(chunk: Uint8Array): void {
    this.#budget.take(2 * chunk.length);
    this.#pending.push(chunk);
    this.#pendingBytes += chunk.length;
    if (this.#pendingBytes < this.#neededBytes) return;
    const bytes = this.#pending.length === 1 ? chunk : Buffer.concat(this.#pending);
    let end = 0;
    for (;;) {
      this.#neededBytes = frameBytesAt(bytes, end);
      // An error's text is not cut into frames, so that `end` can report all of it.
      if (end + this.#neededBytes > bytes.length || isText(bytes, end)) break;
      end += this.#neededBytes;
    }
    if (this.#neededBytes > frameBytesMax) throw incompleteResponse('a frame has an impossible length');
    this.#pending = end === bytes.length ? [] : [bytes.subarray(end)];
    this.#pendingBytes = bytes.length - end;
    if (end === 0) return;
    this.#budget = new InputBudget(this.#budget.subject);
    this.#onFrames(bytes.subarray(0, end));
  }

  end(): void {
    if (this.#pendingBytes === 0) return;
    throw incompleteResponse(appendedText(Buffer.concat(this.#pending)) ?? 'it ends within a frame');
  }
}

/** If the length itself is incomplete, one more byte than there is. */
function frameBytesAt(bytes: Uint8Array, start: number): number {
  let size = 0;
  for (let at = start, scale = 1; at < bytes.length; at++, scale *= 0x80) {
    const byte = bytes[at] as number;
    size += (byte & 0x7f) * scale;
    if (byte < 0x80 || size > frameBytesMax) return at + 1 - start + crcBytes + size;
  }
  return bytes.length - start + 1;
}

/** The message of a frame begins with the tag of its series, 0x0a, where text has a printable character. */
function isText(bytes: Uint8Array, start: number): boolean {
  const first = bytes[start] as number;
  return (
    first >= 0x20 &&
    first < 0x80 &&
    (bytes[start + 1 + crcBytes] as number) >= 0x20 &&
    bytes.length - start < 1 << 16
  );
}
