/** Decides which series and samples of a source are imported, and under which labels. */

import { formatOpenMetricsFloat } from '../../../collect/scrape/index.ts';
import type { BlockMeta, TimeRange } from '../../../formats/prometheus_files/index.ts';
import {
  compareBytes,
  type Labels,
  LabelsBuilder,
  type Matcher,
  matchesAll,
  parseFloatText,
} from '../../../lib/model/index.ts';
import { parseSelector, quote } from '../../../lib/promql/index.ts';
import type { ClusterInfo } from '../../../storage/transfer/index.ts';
import type { Findings } from './findings.ts';
import { groupCount } from './source.ts';

export interface ImportSelection {
  /** A series must match one of them, if there are any. */
  readonly selectors: readonly string[];
  readonly range: TimeRange;
  /** Set on every series. */
  readonly labels: readonly (readonly [string, string])[];
  /** Series of blocks that differ only in these labels are merged into one without them. */
  readonly replicaLabels: readonly string[];
  /** Rewrites `le` and `quantile` as Prometheus 3 does when it scrapes. */
  readonly normalizes: boolean;
}

export interface Destination {
  readonly info: Pick<ClusterInfo, 'nowMs' | 'retentionMs' | 'retentionBytes' | 'ruleAgesMs'>;
  shardOf(labels: Labels): number;
}

/** How far ahead of its clock the cluster accepts samples. */
const futureMs = 600_000;
const numericLabels = ['le', 'quantile'];
/** Where the findings place the series that are skipped for their labels. */
export const invalidSeries = 'series with invalid labels';

export class Scope {
  readonly findings: Findings;
  /** What the user selected. */
  readonly selected: TimeRange;
  /** The part of it that the cluster would keep. */
  readonly stored: TimeRange;
  readonly replicaLabels: readonly string[];
  /** Those of each selector. */
  readonly matchers: readonly (readonly Matcher[])[];
  readonly #selection: ImportSelection;
  readonly #destination: Destination;

  constructor(selection: ImportSelection, destination: Destination, findings: Findings) {
    const { retentionMs, nowMs } = destination.info;
    this.findings = findings;
    this.selected = selection.range;
    this.stored = {
      minMs: Math.max(selection.range.minMs, 0, retentionMs > 0 ? nowMs - retentionMs : 0),
      maxMs: Math.min(selection.range.maxMs, nowMs + futureMs),
    };
    this.replicaLabels = selection.replicaLabels;
    this.#selection = selection;
    this.matchers = selection.selectors.map((selector) => parseSelector(selector));
    this.#destination = destination;
  }

  get cluster(): Destination['info'] {
    return this.#destination.info;
  }

  /** False if the block's time range or external labels rule out everything in it. */
  mayAdmit({ minTimeMs, maxTimeMs, externalLabels }: BlockMeta): boolean {
    const agrees = (matchers: readonly Matcher[]): boolean =>
      matchesAll(
        matchers.filter(({ name }) => externalLabels.get(name) !== ''),
        externalLabels,
      );
    const isInRange = minTimeMs <= this.selected.maxMs && maxTimeMs >= this.selected.minMs;
    return isInRange && (this.matchers.length === 0 || this.matchers.some(agrees));
  }

  /** The labels under which a series of the source is imported, or undefined if it is not. */
  admit(labels: Labels): Labels | undefined {
    if (this.matchers.length > 0 && !this.matchers.some((matchers) => matchesAll(matchers, labels)))
      return undefined;
    const fault = faultOf(labels);
    if (fault !== undefined) {
      this.findings.onDamage(invalidSeries, fault);
      return undefined;
    }
    if (
      !this.#selection.normalizes &&
      this.findings.unnormalized === undefined &&
      normalized(labels) !== labels
    ) {
      this.findings.unnormalized = labels;
    }
    return this.rewrite(labels);
  }

  /** Like `admit`, for a series that was admitted before. */
  rewrite(labels: Labels): Labels {
    const { normalizes, labels: added } = this.#selection;
    const result = normalizes ? normalized(labels) : labels;
    if (added.length === 0) return result;
    const builder = new LabelsBuilder(result);
    for (const [name, value] of added) builder.set(name, value);
    return builder.labels();
  }

  /** The same object if it has no replica label. */
  withoutReplica(labels: Labels): Labels {
    if (!this.replicaLabels.some((name) => labels.get(name) !== '')) return labels;
    const builder = new LabelsBuilder(labels);
    for (const name of this.replicaLabels) builder.set(name, '');
    return builder.labels();
  }

  groupOf(labels: Labels): number {
    return this.#destination.shardOf(labels) % groupCount;
  }

  /** Whether a sample at this time is imported. Counts those that are selected but that the cluster would not keep. */
  admitTime(timeMs: number): boolean {
    const { findings, selected, stored } = this;
    if (timeMs >= stored.minMs && timeMs <= stored.maxMs) {
      if (timeMs < findings.minMs) findings.minMs = timeMs;
      if (timeMs > findings.maxMs) findings.maxMs = timeMs;
      return true;
    }
    if (timeMs < selected.minMs || timeMs > selected.maxMs) return false;
    if (timeMs >= stored.minMs) findings.future++;
    else {
      findings.expired++;
      findings.oldestExpiredMs = Math.min(findings.oldestExpiredMs, timeMs);
    }
    return false;
  }

  /** The same for a chunk whose samples are assumed to be evenly spaced. */
  admitChunk(chunk: TimeRange, samples: number): boolean {
    const { findings, selected, stored } = this;
    const minMs = Math.max(chunk.minMs, selected.minMs);
    const maxMs = Math.min(chunk.maxMs, selected.maxMs);
    if (minMs < stored.minMs) {
      findings.expired += samples * shareOf(chunk, minMs, Math.min(maxMs, stored.minMs - 1));
      findings.oldestExpiredMs = Math.min(findings.oldestExpiredMs, minMs);
    }
    if (maxMs > stored.maxMs)
      findings.future += samples * shareOf(chunk, Math.max(minMs, stored.maxMs + 1), maxMs);
    const firstMs = Math.max(minMs, stored.minMs);
    const lastMs = Math.min(maxMs, stored.maxMs);
    return firstMs <= lastMs && this.admitTime(firstMs) && this.admitTime(lastMs);
  }
}

/** The share of `range` that lies between two times, both inclusive. */
export function shareOf(range: TimeRange, minMs: number, maxMs: number): number {
  return (Math.min(range.maxMs, maxMs) - Math.max(range.minMs, minMs) + 1) / (range.maxMs - range.minMs + 1);
}

/** Why the cluster cannot store a series with these labels. */
function faultOf(labels: Labels): string | undefined {
  const { flat } = labels;
  let isCanonical = flat.length > 0;
  for (let i = 0; i < flat.length; i += 2) {
    const [name, value] = [flat[i] as string, flat[i + 1] as string];
    if (!name.isWellFormed() || !value.isWellFormed())
      return `the label ${quote(name)}=${quote(value)} of ${quote(labels.metricName)} is not valid UTF-8`;
    isCanonical &&= compareBytes(flat[i - 2] ?? '', name) < 0;
  }
  return isCanonical ? undefined : `label names are missing, repeated or unsorted in ${labels}`;
}

/** Spells `le` and `quantile` as Prometheus 3 does when it scrapes. The same object if nothing changes. */
export function normalized(labels: Labels): Labels {
  let result = labels;
  for (const name of numericLabels) {
    const text = labels.get(name);
    const value = text === '' ? undefined : parseFloatText(text);
    const normal = value === undefined ? text : formatOpenMetricsFloat(value);
    if (normal !== text) result = new LabelsBuilder(result).set(name, normal).labels();
  }
  return result;
}
