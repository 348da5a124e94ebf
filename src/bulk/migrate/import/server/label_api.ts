/**
 * What the source's label API says about its history. These requests read only the index, and their results only plan the
 * import: servers leave out samples that they have not indexed yet, shorten a long range, and cut a long list.
 */
import type { TimeRange } from '../../../../formats/prometheus_files/index.ts';
import { compareBytes, type Matcher } from '../../../../lib/model/index.ts';
import { dayMs } from '../source.ts';
import { lengthOf, secondsOf, selectorOf, wholeResultParameters } from './protocol.ts';
import { SourceError } from './source_error.ts';
import { completeData, parseEnvelope, type SourceServer, wholeBody } from './source_server.ts';

const path = '/api/v1/label/__name__/values';
/** The precision with which the ends of the history are found. */
export const precisionMs = 60_000;
/** VictoriaMetrics takes a start of 0 for a missing one. */
const earliestMs = 1000;

const monthMs = 30 * dayMs;
/** A search for the start of the history goes by month, and one for its end by day. After this many, one request covers the rest. */
const windowsMax = { months: 120, days: 400 } as const;

export interface Listing {
  readonly names: readonly string[];
  /** The server's reason why the list may be incomplete. */
  readonly warning: string | undefined;
}

/** Divides `range` into windows of `lengthMs`, newest first. If there would be more than `countMax`, the last one is longer. */
function windowsOf(range: TimeRange, lengthMs: number, countMax = Infinity): TimeRange[] {
  const length = Math.min(countMax, Math.ceil(lengthOf(range) / lengthMs));
  return Array.from({ length }, (_, i) => {
    const maxMs = range.maxMs - i * lengthMs;
    return { minMs: i === length - 1 ? range.minMs : maxMs + 1 - lengthMs, maxMs };
  });
}

export class LabelApi {
  readonly #server: SourceServer;
  readonly #signal: AbortSignal;
  readonly #selectors: readonly (readonly Matcher[])[];

  /** With `selectors`, only the series that match one of them count. */
  constructor(server: SourceServer, signal: AbortSignal, selectors: readonly (readonly Matcher[])[] = []) {
    this.#server = server;
    this.#signal = signal;
    this.#selectors = selectors;
  }

  /** The metric names in the range, and perhaps some from shortly before or after it. */
  list({ minMs, maxMs }: TimeRange, limit?: number): Promise<Listing> {
    // Servers round times in different ways, so the range is a second wider.
    const query = new URLSearchParams({
      start: secondsOf(Math.max(earliestMs, minMs - 1000)),
      end: secondsOf(maxMs + 1000),
      ...wholeResultParameters,
      ...(limit !== undefined && { limit: String(limit) }),
    });
    for (const matchers of this.#selectors) query.append('match[]', selectorOf(matchers));
    const read = (body: Buffer): Listing => {
      const { warnings, ...envelope } = parseEnvelope(body);
      const names = completeData(envelope) ?? [];
      if (!Array.isArray(names) || names.some((name) => typeof name !== 'string'))
        throw new SourceError('fatal', 'the response is not a list of values');
      return { names, warning: warnings?.[0] };
    };
    return this.#server.request({ path: `${path}?${query}` }, () => wholeBody(read), this.#signal);
  }

  /** Lists each day by itself, and sorts the names. */
  async listByDay(range: TimeRange): Promise<Listing> {
    const names = new Set<string>();
    let warning: string | undefined;
    for (const day of windowsOf(range, dayMs)) {
      const listing = await this.list(day);
      for (const name of listing.names) names.add(name);
      warning ??= listing.warning;
    }
    return { names: [...names].sort(compareBytes), warning };
  }

  /** Asks for one day at a time, oldest first. */
  async listsAny(range: TimeRange): Promise<boolean> {
    for (const day of windowsOf(range, dayMs).reverse()) if (await this.#has(day)) return true;
    return false;
  }

  /** A time at or shortly before the oldest listed series in `range`. Undefined if there is none. */
  async oldestWithin(range: TimeRange): Promise<number | undefined> {
    for (const month of windowsOf(range, monthMs, windowsMax.months).reverse()) {
      const hasUntil = (maxMs: number): Promise<boolean> => this.#has({ ...month, maxMs });
      if (await hasUntil(month.maxMs)) return bisect(month.minMs, month.maxMs, hasUntil);
    }
    return undefined;
  }

  /** A time at or shortly after the newest listed series in `range`. Undefined if there is none. */
  async newestWithin(range: TimeRange): Promise<number | undefined> {
    for (const day of windowsOf(range, dayMs, windowsMax.days)) {
      const hasFrom = (minMs: number): Promise<boolean> => this.#has({ ...day, minMs });
      if (await hasFrom(day.minMs)) return bisect(day.maxMs, day.minMs, hasFrom);
    }
    return undefined;
  }

  async #has(range: TimeRange): Promise<boolean> {
    return (await this.list(range, 1)).names.length > 0;
  }
}

/**
 * Moves `outerMs` towards `innerMs` as far as `hasBeyond` is false. It tries times close to `innerMs` first, at doubling
 * distances, because the history is usually much shorter than the range.
 */
async function bisect(
  outerMs: number,
  innerMs: number,
  hasBeyond: (timeMs: number) => Promise<boolean>,
): Promise<number> {
  let [outer, inner] = [outerMs, innerMs];
  for (let stepMs = dayMs; Math.abs(outer - inner) > precisionMs; stepMs *= 2) {
    const timeMs =
      inner + Math.sign(outer - inner) * Math.min(stepMs, Math.floor(Math.abs(outer - inner) / 2));
    if (await hasBeyond(timeMs)) inner = timeMs;
    else outer = timeMs;
  }
  return outer;
}
