/**
 * Exemplars over the whole cluster. Workers exchange them as API JSON, since that is their final form and a store holds
 * only a bounded number.
 */

import { inSlices, type ReadBudget, type Steps, sortInSteps } from '../../lib/base/index.ts';
import { formatFloat, type Labels } from '../../lib/model/index.ts';
import type { Charge } from '../../lib/promql/index.ts';
import { jsonList, parseJsonList } from './json_list.ts';
import { lookupDeadlineMs, queryAll } from './lookup.ts';
import type { Missing } from './missing.ts';
import { ExecuteKind, encodeLookup, type LookupRequest } from './payload.ts';
import type { Replicas } from './replicas.ts';

export interface ExemplarSeries {
  readonly labels: Labels;
  /** Ascending in time. */
  readonly exemplars: readonly {
    readonly labels: Labels;
    readonly value: number;
    readonly timestampMs: number;
  }[];
}

interface ExemplarJson {
  readonly labels: Readonly<Record<string, string>>;
  readonly value: string;
  readonly timestamp: number;
}

/** An entry of the `data` of /api/v1/query_exemplars. */
export interface ExemplarSeriesJson {
  readonly seriesLabels: Readonly<Record<string, string>>;
  readonly exemplars: readonly ExemplarJson[];
}

export function encodeExemplars(series: readonly ExemplarSeries[], charge: Charge): Steps<Uint8Array> {
  const print = ({ labels, exemplars }: ExemplarSeries): string =>
    JSON.stringify({
      seriesLabels: labels.toRecord(),
      exemplars: exemplars.map(({ labels: own, value, timestampMs }) => ({
        labels: own.toRecord(),
        value: formatFloat(value),
        timestamp: timestampMs / 1000,
      })),
    });
  return jsonList(series, print, charge, ',\n');
}

/** Memory per byte of JSON: the text, the parsed objects and their keys. */
const parsedBytesPerByte = 4;

/** Sorted by labels. An exemplar that two nodes return counts once. */
export async function findExemplars(
  replicas: Replicas,
  request: LookupRequest,
  { signal, pace, charge }: ReadBudget,
): Promise<Missing & { readonly series: readonly ExemplarSeriesJson[] }> {
  const payload = (tableVersion: number): Uint8Array =>
    encodeLookup({ tableVersion, deadlineMs: lookupDeadlineMs }, 'exemplars', request);
  const { payloads, ...missing } = await queryAll(replicas, ExecuteKind.Exemplars, payload, signal);
  const byLabels = new Map<string, ExemplarSeriesJson>();
  for (const bytes of payloads) {
    charge(bytes.length * parsedBytesPerByte);
    for (const series of parseJsonList<ExemplarSeriesJson>(bytes)) {
      if (pace.due) await pace.pause();
      const key = keyOf(series.seriesLabels);
      const known = byLabels.get(key);
      byLabels.set(key, known === undefined ? series : joined(known, series));
    }
  }
  const sorted = await inSlices(
    sortInSteps([...byLabels], ([a], [b]) => (a < b ? -1 : 1)),
    pace,
  );
  return { series: sorted.map(([, series]) => series), ...missing };
}

/** Every store returns labels sorted by name. */
const keyOf = (labels: Readonly<Record<string, string>>): string => JSON.stringify(Object.entries(labels));

function joined(a: ExemplarSeriesJson, b: ExemplarSeriesJson): ExemplarSeriesJson {
  const byText = new Map([...a.exemplars, ...b.exemplars].map((one) => [JSON.stringify(one), one]));
  const exemplars = [...byText.values()].sort((x, y) => x.timestamp - y.timestamp);
  return { seriesLabels: a.seriesLabels, exemplars };
}
