/** Describes a target or a rule well enough that any node can find its series in storage. */
import {
  Labels,
  type LabelsFlat,
  Matcher,
  metricNameLabel,
  type SeriesScope,
  xxHash64,
} from '../../lib/model/index.ts';

/** A series matches if each of the labels has one of the values. The empty value stands for an absent label. */
export type Selector = readonly (readonly [name: string, values: readonly string[]])[];

interface Common {
  /** Equal for a writer and its successors, on any node. */
  readonly id: string;
  readonly intervalMs: number;
  /** Matches all series of the writer, and possibly others. Timestamps tell them apart. */
  readonly selector: Selector;
}

/** Also describes a pushed group. */
export interface TargetWriter extends Common {
  readonly kind: 'target';
  readonly job: string;
  /** A series that has a sample at the timestamp of each scrape. */
  readonly heartbeat: LabelsFlat;
  /** Some series lack the target's `job` or `instance`, so another target may continue them. */
  readonly isShared: boolean;
  /** Series with exposed timestamps go stale too (`track_timestamps_staleness`). */
  readonly tracksTimestamps: boolean;
  /** The node that must send the requests, whichever owns the target. */
  readonly fetcher?: string | undefined;
  /** When the shard's owner stopped scraping the target because it was removed. Never set for a shared target. */
  readonly removedMs?: number;
}

/** The rules of one group that have the same name. */
export interface RuleWriter extends Common {
  readonly kind: 'rule';
  /** The timestamp of any evaluation, modulo the interval. */
  readonly phaseMs: number;
  readonly queryOffsetMs: number;
  /** Set if the group is confined to a scope. Series outside it belong to another writer, whatever their timestamps. */
  readonly scope?: SeriesScope;
}

/** Stored as JSON in the shards: later releases must be able to read it. */
export type Writer = TargetWriter | RuleWriter;

export const writerId = (...identity: readonly string[]): string => xxHash64(identity).toString(36);

export const isOnSchedule = ({ phaseMs, intervalMs }: RuleWriter, timeMs: number): boolean =>
  (timeMs - phaseMs) % intervalMs === 0;

export const matchersOf = (selector: Selector): Matcher[] =>
  selector.map(([name, values]) => Matcher.oneOf(name, new Set(values)));

export const selectorOf = (labels: Labels): Selector => [...labels].map(([name, value]) => [name, [value]]);

export function heartbeatOf(targetLabels: Labels): LabelsFlat {
  const others = [...targetLabels].filter(([name]) => name !== metricNameLabel);
  return Labels.fromPairs([...others, [metricNameLabel, heartbeatName]]).flat;
}

/** Unlike `up`, no exporter exposes it. */
export const heartbeatName = 'scrape_duration_seconds';

/** Undefined for a text that this release cannot use. */
export function decodeWriter(text: string | undefined): Writer | undefined {
  if (text === undefined) return undefined;
  try {
    const writer = JSON.parse(text) as Writer;
    const hasRuns = writer.kind === 'target' ? writer.heartbeat.length > 0 : writer.kind === 'rule';
    return hasRuns && writer.intervalMs > 0 && matchersOf(writer.selector).length > 0 ? writer : undefined;
  } catch {
    return undefined;
  }
}
