/**
 * API lookups: series, label names and values, exemplars, and formatting or parsing an expression. Responses are
 * encoded here, in time slices, so that they block neither scrapes nor the control thread.
 */
import { endsStep, inSlices, type ReadBudget } from '../../lib/base/index.ts';
import { collectingAfter, MemoryScope } from '../../lib/promql/index.ts';
import {
  assertAcceptable,
  type ClusterRead,
  type ExternalSources,
  findExemplars,
  findSeries,
  findStrings,
  jsonList,
  lossWarnings,
  type Missing,
  scopedSources,
  seriesPages,
  withExternalLabels,
} from '../distributed/index.ts';
import { exprToJson, labelSetsJson, parseSelectors, prettyExpr, selectorsOf } from '../promql/index.ts';
import { beginRead, type ReadDeps } from './cluster_reads.ts';
import type { LookupSpec, ResponseMessage } from './messages.ts';
import { SeriesCounter } from './series_counts.ts';

const deadlineMs = 30_000;
/** Labels whose values are counted at the same time: most have few, and cost less than their round trip. */
const labelsAtOnce = 8;
const textsAtOnce = 256;
const truncated = 'results truncated due to limit';
const encoder = new TextEncoder();

export class Lookups {
  /** Set while `remote_read` is configured. */
  externalSources: ExternalSources | undefined;
  readonly #deps: ReadDeps;

  constructor(deps: ReadDeps) {
    this.#deps = deps;
  }

  /** Rejects with QueryError on an invalid selector or expression. `data` is empty if there is nothing to return. */
  async answer(spec: LookupSpec, signal: AbortSignal): Promise<ResponseMessage> {
    const read = beginRead(this.#deps, spec, deadlineMs, signal);
    return this.#answer(spec, read).finally(read.end);
  }

  async #answer(spec: LookupSpec, read: ClusterRead): Promise<ResponseMessage> {
    const [text = ''] = spec.selectors;
    switch (spec.what) {
      case 'format':
        return responseOf(JSON.stringify(prettyExpr(this.#deps.engine.parse(text))));
      case 'tree':
        return responseOf(JSON.stringify(exprToJson(this.#deps.engine.parse(text))));
      case 'valueCounts':
        return this.#valueCounts(spec, read);
      case 'cardinality':
        return this.#cardinality(spec, read);
      case 'exemplars':
        return this.#exemplars(spec, read);
      default:
        return collectingAfter(() => this.#lookup(spec, read));
    }
  }

  async #cardinality({ fromMs, toMs }: LookupSpec, read: ClusterRead): Promise<ResponseMessage> {
    const { pace, charge } = read.budget;
    const counter = new SeriesCounter(charge);
    const warnings = new Set<string>();
    for await (const page of seriesPages(read, { anyOf: [], fromMs, toMs })) {
      await inSlices(counter.add(page.values), pace);
      for (const warning of page.warnings) warnings.add(warning);
    }
    return { ...responseOf(JSON.stringify(await inSlices(counter.counts(), pace))), warnings: [...warnings] };
  }

  /** How many values labels have, and their bytes. */
  async #valueCounts(spec: LookupSpec, { replicas, budget }: ClusterRead): Promise<ResponseMessage> {
    const { selectors, fromMs, toMs } = spec;
    const counts: object[] = [];
    const warnings = new Set<string>();
    const count = async (name: string): Promise<object> => {
      const request = { anyOf: [], fromMs, toMs };
      const memory = new MemoryScope(budget.charge);
      const found = await findStrings(replicas, request, name, { ...budget, charge: memory.charge });
      let bytes = 0;
      for (const [i, value] of found.values.entries()) {
        bytes += Buffer.byteLength(value);
        if (endsStep(i) && budget.pace.due) await budget.pace.pause();
      }
      memory.resize(0);
      for (const warning of found.warnings) warnings.add(warning);
      return { name, count: found.values.length, bytes };
    };
    for (let from = 0; from < selectors.length; from += labelsAtOnce)
      counts.push(...(await Promise.all(selectors.slice(from, from + labelsAtOnce).map(count))));
    return { ...responseOf(JSON.stringify(counts)), warnings: [...warnings] };
  }

  async #exemplars(spec: LookupSpec, { replicas, budget }: ClusterRead): Promise<ResponseMessage> {
    const { selectors, fromMs, toMs } = spec;
    const anyOf = selectorsOf(this.#deps.engine.parse(selectors[0] ?? '')).map(({ matchers }) => matchers);
    if (anyOf.length === 0) return responseOf('');
    const request = { anyOf, fromMs, toMs };
    const { series, ...missing } = await findExemplars(replicas, request, budget);
    return {
      data: await listOf(series, JSON.stringify, budget),
      warnings: warningsOf(missing, spec),
      infos: [],
    };
  }

  async #lookup(spec: LookupSpec, { replicas, budget }: ClusterRead): Promise<ResponseMessage> {
    const { fromMs, toMs, limit, label } = spec;
    const anyOf = parseSelectors(spec.selectors);
    const request = { anyOf, fromMs, toMs, limit };
    const { lost, expired } = lossWarnings(replicas, request);
    const past = [...warningsOf({ warnings: lost }, spec), ...expired];
    if (spec.what === 'series') {
      const own = await findSeries(replicas, request, budget);
      assertAcceptable(own, spec.partialResponse ?? true);
      const found = await withExternalLabels(
        own,
        scopedSources(this.externalSources, spec.scope),
        request,
        budget,
      );
      const data = await inSlices(labelSetsJson(found.values, budget.charge), budget.pace);
      const warnings = [...warningsOf(found, spec), ...past, ...(found.externalWarnings ?? [])];
      return { data, warnings, infos: [] };
    }
    const found = await findStrings(
      replicas,
      request,
      spec.what === 'labelValues' ? label : undefined,
      budget,
    );
    const data = await textListOf(found.values, budget);
    return { data, warnings: [...warningsOf(found, spec), ...past], infos: [] };
  }
}

function listOf<T>(
  values: readonly T[],
  print: (value: T) => string,
  { pace, charge }: ReadBudget,
): Promise<Uint8Array<ArrayBuffer>> {
  return inSlices(jsonList(values, print, charge), pace);
}

/** One call of JSON.stringify for many texts is several times faster than one for each. */
function textListOf(texts: readonly string[], budget: ReadBudget): Promise<Uint8Array<ArrayBuffer>> {
  const starts = Array.from({ length: Math.ceil(texts.length / textsAtOnce) }, (_, i) => i * textsAtOnce);
  return listOf(starts, (from) => JSON.stringify(texts.slice(from, from + textsAtOnce)).slice(1, -1), budget);
}

/** Throws IncompleteResultError if the client does not accept the result. */
function warningsOf(
  found: Missing & { readonly isCut?: boolean },
  { partialResponse = true }: LookupSpec,
): string[] {
  assertAcceptable(found, partialResponse);
  return found.isCut ? [...found.warnings, truncated] : [...found.warnings];
}

function responseOf(data: string): ResponseMessage {
  return { data: encoder.encode(data), warnings: [], infos: [] };
}
