/** Reads from `/api/v1/export` of VictoriaMetrics, which streams a JSON object on each line. */
import { InputBudget, InputLimitError, parseJsonReply } from '../../../../lib/base/index.ts';
import {
  decodeBytes,
  Labels,
  parseFloatText,
  type SeriesColumns,
  setNormalNaN,
  setStaleNaN,
} from '../../../../lib/model/index.ts';
import {
  formHeaders,
  type Protocol,
  type Selection,
  type SeriesSink,
  secondsOf,
  selectorOf,
  wholeResultParameters,
} from './protocol.ts';
import { incompleteResponse, SourceError } from './source_error.ts';
import { type BodyReader, type SourceServer, wholeBodyBytesMax } from './source_server.ts';

interface Line {
  readonly metric: Readonly<Record<string, string>>;
  /** Null is a staleness marker, and the infinities are strings. */
  readonly values: readonly (number | string | null)[];
  readonly timestamps: readonly number[];
}

const lineFeed = 0x0a;

export class VictoriaExport implements Protocol {
  readonly name = '/api/v1/export';
  readonly requestSamples = 20_000_000;
  readonly hasNamelessSeries = true;
  readonly #server: SourceServer;
  readonly #warnings: Set<string>;
  #hasConflicts = false;

  constructor(server: SourceServer, warnings: Set<string>) {
    this.#server = server;
    this.#warnings = warnings;
  }

  read({ matchers, range, isDivisible }: Selection, sink: SeriesSink, signal: AbortSignal): Promise<void> {
    const form = new URLSearchParams({
      'match[]': selectorOf(matchers),
      // VictoriaMetrics may round a fraction of a second down, and takes a start of 0 for a missing one.
      start: secondsOf(Math.max(1000, range.minMs - 1)),
      end: secondsOf(range.maxMs + 1),
      max_rows_per_line: '20000',
      ...wholeResultParameters,
    });
    return this.#server.request(
      { path: '/api/v1/export', headers: formHeaders, body: String(form), isDivisible },
      () => {
        sink.begin?.(0);
        return lineReader((text) => sink.columns(this.#checked(seriesOfLine(text))));
      },
      signal,
    );
  }

  #checked(series: SeriesColumns): SeriesColumns {
    const { labels, timestamps, values } = series;
    for (let i = 1; i < timestamps.length && !this.#hasConflicts; i++) {
      if (timestamps[i] !== timestamps[i - 1] || Object.is(values[i], values[i - 1])) continue;
      this.#hasConflicts = true;
      this.#warnings.add(
        `Some series, such as ${labels}, have several values at one timestamp. Only the first is imported.`,
      );
    }
    return series;
  }
}

function lineReader(onLine: (text: string) => void): BodyReader<void> {
  let pending: Uint8Array[] = [];
  let pendingBytes = 0;
  const flush = (): void => {
    const text = decodeBytes(Buffer.concat(pending));
    for (const line of text.split('\n')) if (line !== '') onLine(line);
  };
  return {
    take(chunk) {
      const end = chunk.lastIndexOf(lineFeed) + 1;
      if (end > 0) {
        pending.push(chunk.subarray(0, end));
        flush();
        [pending, pendingBytes] = [[], 0];
      }
      pending.push(chunk.subarray(end));
      pendingBytes += chunk.length - end;
      new InputBudget('a line of the response').take(3 * pendingBytes);
      if (pendingBytes > wholeBodyBytesMax)
        throw new SourceError('limit', `a line is longer than ${wholeBodyBytesMax >> 20} MiB`);
    },
    end: flush,
  };
}

/** A server that fails in mid-stream appends its error as text, which is then reported. */
function seriesOfLine(text: string): SeriesColumns {
  const line = parsed(text);
  if (line === undefined && text.startsWith('<'))
    throw new SourceError('fatal', 'the response is not an export; check the URL and the credentials');
  if (line === undefined) throw incompleteResponse(text.slice(-500));
  const values = new Float64Array(line.values.length);
  for (let i = 0; i < values.length; i++) {
    const given = line.values[i];
    if (typeof given === 'number') values[i] = given;
    else if (given === null) setStaleNaN(values, i);
    else {
      const value = parseFloatText(String(given));
      if (value === undefined) throw incompleteResponse(`a value is not a number: ${given}`);
      if (Number.isNaN(value)) setNormalNaN(values, i);
      else values[i] = value;
    }
  }
  return { labels: Labels.fromRecord(line.metric), timestamps: new Float64Array(line.timestamps), values };
}

function parsed(text: string): Line | undefined {
  try {
    const { metric, values, timestamps } = parseJsonReply(text) as Line;
    const isLine =
      Object.values(metric).every((value) => typeof value === 'string') &&
      Array.isArray(values) &&
      values.length === timestamps.length &&
      timestamps.every(Number.isInteger);
    return isLine ? { metric, values, timestamps } : undefined;
  } catch (error) {
    if (error instanceof InputLimitError) throw error;
    return undefined;
  }
}
