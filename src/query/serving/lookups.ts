/**
 * What the API asks beside queries: series, label names and values, exemplars over the cluster, and expressions laid out
 * or as trees. The answers' texts are made here, in slices, so that neither a scrape nor the control thread waits for them.
 */
import { type Clock, concatBytes } from '../../lib/base/index.ts';
import type { Labels } from '../../lib/model/index.ts';
import {
  type ExternalSources,
  findDistinct,
  findExemplars,
  findSeries,
  findStrings,
  IncompleteResultError,
  type Replicas,
  retentionWarnings,
  scopedSources,
  withExternalLabels,
} from '../distributed/index.ts';
import { type Engine, exprToJson, parseSelector, prettyExpr, selectorsOf } from '../promql/index.ts';
import type { LookupSpec, ResponseMessage } from './messages.ts';
import type { AskingQuery } from './remote_replicas.ts';
import { countSeries } from './series_counts.ts';

const deadlineMs = 30_000;
/** Texts are joined to pieces of about so many characters. */
const pieceChars = 64 * 1024;
const sliceMs = 10;
/** Labels whose values are counted at the same time: most have few, and cost less than their round trip. */
const labelsAtOnce = 8;
const truncated = 'results truncated due to limit';
const encoder = new TextEncoder();

export class Lookups {
  /** Set while `remote_read` is configured. */
  externalSources: ExternalSources | undefined;
  readonly #replicasFor: (deadlineMs: number, query: AskingQuery) => Replicas;
  readonly #clock: Clock;
  /** Parses with the features that are enabled. */
  readonly #engine: Pick<Engine, 'parse'>;

  constructor(
    replicasFor: (deadlineMs: number, query: AskingQuery) => Replicas,
    clock: Clock,
    engine: Pick<Engine, 'parse'>,
  ) {
    this.#engine = engine;
    this.#replicasFor = replicasFor;
    this.#clock = clock;
  }

  /** Rejects with QueryError on a selector or expression that can't be read. No `data`: nothing to tell. */
  async answer(spec: LookupSpec, signal: AbortSignal): Promise<ResponseMessage> {
    const [text = ''] = spec.selectors;
    switch (spec.what) {
      case 'format':
        return responseOf(JSON.stringify(prettyExpr(this.#engine.parse(text))));
      case 'tree':
        return responseOf(JSON.stringify(exprToJson(this.#engine.parse(text))));
      case 'valueCounts':
        return this.#valueCounts(spec, signal);
      case 'cardinality': {
        const request = { anyOf: [], fromMs: spec.fromMs, toMs: spec.toMs };
        const { values, warnings } = await findSeries(this.#replicasFor(deadlineMs, spec), request, signal);
        return { ...responseOf(JSON.stringify(countSeries(values))), warnings };
      }
      case 'exemplars':
        return this.#exemplars(spec, signal);
      default:
        return this.#lookup(spec, signal);
    }
  }

  /** How many values labels have, and their bytes. */
  async #valueCounts(spec: LookupSpec, signal: AbortSignal): Promise<ResponseMessage> {
    const { selectors, fromMs, toMs } = spec;
    const counts: object[] = [];
    const warnings = new Set<string>();
    const count = async (name: string): Promise<object> => {
      const request = { anyOf: [], fromMs, toMs };
      const found = await findDistinct(this.#replicasFor(deadlineMs, spec), request, name, signal);
      let bytes = 0;
      for (const value of found.values) bytes += Buffer.byteLength(value);
      for (const warning of found.warnings) warnings.add(warning);
      return { name, count: found.values.size, bytes };
    };
    for (let from = 0; from < selectors.length; from += labelsAtOnce)
      counts.push(...(await Promise.all(selectors.slice(from, from + labelsAtOnce).map(count))));
    return { ...responseOf(JSON.stringify(counts)), warnings: [...warnings] };
  }

  async #exemplars(spec: LookupSpec, signal: AbortSignal): Promise<ResponseMessage> {
    const { selectors, fromMs, toMs } = spec;
    const anyOf = selectorsOf(this.#engine.parse(selectors[0] ?? '')).map(({ matchers }) => matchers);
    if (anyOf.length === 0) return responseOf('');
    const request = { anyOf, fromMs, toMs };
    const { series, warnings } = await findExemplars(this.#replicasFor(deadlineMs, spec), request, signal);
    return {
      data: await this.#listOf(series, JSON.stringify, signal),
      warnings: warningsOf({ warnings }, spec),
      infos: [],
    };
  }

  async #lookup(spec: LookupSpec, signal: AbortSignal): Promise<ResponseMessage> {
    const { fromMs, toMs, limit, label } = spec;
    const anyOf = spec.selectors.map((text) => parseSelector(text));
    const request = { anyOf, fromMs, toMs, limit };
    const replicas = this.#replicasFor(deadlineMs, spec);
    const uneven = retentionWarnings(replicas.unevenRetention ?? [], [request]);
    if (spec.what === 'series') {
      const own = await findSeries(replicas, request, signal);
      const found = await withExternalLabels(
        own,
        scopedSources(this.externalSources, spec.scope),
        request,
        signal,
      );
      const data = await this.#listOf(found.values, labelsJson, signal);
      const warnings = [...warningsOf(found, spec), ...uneven, ...(found.externalWarnings ?? [])];
      return { data, warnings, infos: [] };
    }
    const found = await findStrings(
      replicas,
      request,
      spec.what === 'labelValues' ? label : undefined,
      signal,
    );
    const data = await this.#listOf(found.values, JSON.stringify, signal);
    return { data, warnings: [...warningsOf(found, spec), ...uneven], infos: [] };
  }

  /** A JSON list. Rejects with the signal's reason. */
  async #listOf<T>(
    values: readonly T[],
    print: (value: T) => string,
    signal: AbortSignal,
  ): Promise<Uint8Array<ArrayBuffer>> {
    const pieces: Uint8Array[] = [];
    let piece = '[';
    let sliceEndMs = this.#clock.monotonicMs() + sliceMs;
    for (const [at, value] of values.entries()) {
      piece += at === 0 ? print(value) : `,${print(value)}`;
      if (piece.length < pieceChars) continue;
      pieces.push(encoder.encode(piece));
      piece = '';
      if (this.#clock.monotonicMs() < sliceEndMs) continue;
      await new Promise<void>((resolve) => this.#clock.after(0, resolve));
      signal.throwIfAborted();
      sliceEndMs = this.#clock.monotonicMs() + sliceMs;
    }
    pieces.push(encoder.encode(`${piece}]`));
    return concatBytes(pieces);
  }
}

function labelsJson(labels: Labels): string {
  let text = '';
  for (const [name, value] of labels) text += `,${JSON.stringify(name)}:${JSON.stringify(value)}`;
  return `{${text.slice(1)}}`;
}

/** Throws IncompleteResultError if partial responses are not allowed. */
function warningsOf(
  found: { readonly warnings: readonly string[]; readonly isCut?: boolean },
  { partialResponse }: LookupSpec,
): string[] {
  if (partialResponse === false && found.warnings.length > 0) throw new IncompleteResultError(found.warnings);
  return found.isCut ? [...found.warnings, truncated] : [...found.warnings];
}

function responseOf(data: string): ResponseMessage {
  return { data: encoder.encode(data), warnings: [], infos: [] };
}
