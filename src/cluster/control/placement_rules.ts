/**
 * The placement rules in force. Each member reports its configured rules, as its vote (see majority.ts), and those it uses.
 * Pure: every node computes the same rules. After a change, a series of the affected jobs may be in several shards,
 * so queries over those samples merge series first. Once all members use the new rules, newer samples are in one
 * shard again.
 */

import type { ByteReader, ByteWriter } from '../../lib/base/index.ts';
import {
  compareBytes,
  type JobPlacement,
  type Placement,
  type PlacementRule,
  unsettledMs,
} from '../../lib/model/index.ts';
import { readList, readText, writeList, writeText } from './lists.ts';
import { majorityVote } from './majority.ts';
import type { ControlMember } from './members.ts';

/** What one member says. */
export interface PlacementReport {
  readonly nodeId: string;
  /** The configured rules, sorted by job. */
  readonly rules: readonly PlacementRule[];
  /** The table version that introduced the rules that the member uses; 0 before there were any. */
  readonly since: number;
  /** When it said so, in milliseconds since 1970 by its own clock. */
  readonly atMs: number;
  /** How long it keeps samples. */
  readonly keptMs: number;
}

/**
 * A store accepts samples up to ten minutes ahead of its clock; the rest allows for clock skew and writes in flight.
 */
const marginMs = 12 * 60_000;
/** Stores drop whole blocks: the longest has a day of samples, plus two hours of grace. */
const dropMarginMs = 26 * 3_600_000;
/** A change that would exceed this waits until older history has expired. */
const jobsMax = 5_000;

/** When the last member reported that it uses the rule of a job with mixed samples. Undefined until all have. */
export const adoptedMs = ({ mixedUntilMs }: JobPlacement): number | undefined =>
  mixedUntilMs === unsettledMs ? undefined : mixedUntilMs - marginMs;

export class PlacementAgreement {
  readonly #reports = new Map<string, PlacementReport>();

  /** Whether no member has ever reported. */
  get isEmpty(): boolean {
    return this.#reports.size === 0;
  }

  reportOf(nodeId: string): PlacementReport | undefined {
    return this.#reports.get(nodeId);
  }

  take(report: PlacementReport, members: readonly ControlMember[]): void {
    if (members.some(({ id, status }) => id === report.nodeId && status !== 'forgotten')) {
      this.#reports.set(report.nodeId, report);
    }
  }

  /** The placement that follows; `version` is that of the table that would bring it. `placement` itself when nothing changes. */
  next(
    placement: Placement | undefined,
    members: readonly ControlMember[],
    version: number,
  ): Placement | undefined {
    for (const { id, status } of members) if (status === 'forgotten') this.#reports.delete(id);
    const changed = this.#withWanted(placement, members, version);
    return changed === undefined ? undefined : this.#settled(changed, members);
  }

  #withWanted(
    placement: Placement | undefined,
    members: readonly ControlMember[],
    version: number,
  ): Placement | undefined {
    const wanted = majorityVote(members, (id) => this.#reports.get(id)?.rules ?? []);
    if (wanted === undefined) return placement;
    const before = new Map(placement?.jobs.map((one) => [one.job, one]));
    const after = new Map(before);
    for (const { job } of before.values()) after.set(job, changedTo(before.get(job), { job, labels: [] }));
    for (const rule of wanted) after.set(rule.job, changedTo(before.get(rule.job), rule));
    const isSame = after.size === before.size && [...after].every(([job, one]) => before.get(job) === one);
    if (isSame || after.size > jobsMax) return placement;
    const jobs = [...after.values()].sort((a, b) => compareBytes(a.job, b.job));
    return { since: version, jobs };
  }

  #settled(placement: Placement, members: readonly ControlMember[]): Placement {
    if (!placement.jobs.some(({ mixedUntilMs }) => mixedUntilMs === unsettledMs)) return placement;
    let newestMs = 0;
    for (const { id, role, status } of members) {
      // Forgotten members are not waited for, and drained ones place no series.
      if (role !== 'node' || status === 'forgotten' || status === 'drained') continue;
      const report = this.#reports.get(id);
      if (report === undefined || report.since < placement.since) return placement;
      newestMs = Math.max(newestMs, report.atMs);
    }
    const jobs = placement.jobs.map((one) =>
      one.mixedUntilMs === unsettledMs ? { ...one, mixedUntilMs: newestMs + marginMs } : one,
    );
    return { ...placement, jobs };
  }

  /** Drops the history of samples that are past retention. Returns `placement` itself if there is none. */
  withoutPast(placement: Placement | undefined, nowMs: number): Placement | undefined {
    const keptMs = Math.max(0, ...[...this.#reports.values()].map((report) => report.keptMs));
    const isPast = ({ mixedUntilMs }: JobPlacement): boolean =>
      mixedUntilMs > 0 && mixedUntilMs !== unsettledMs && mixedUntilMs + keptMs + dropMarginMs < nowMs;
    if (placement?.jobs.some(isPast) !== true) return placement;
    const jobs = placement.jobs
      .map((one) => (isPast(one) ? { ...one, mixedUntilMs: 0 } : one))
      .filter(({ labels, mixedUntilMs }) => labels.length > 0 || mixedUntilMs > 0);
    return { ...placement, jobs };
  }

  clear(): undefined {
    this.#reports.clear();
  }

  write(writer: ByteWriter, placement: Placement | undefined): void {
    writeList(writer, [...this.#reports.values()], writeReport);
    writer.u8(placement === undefined ? 0 : 1);
    if (placement === undefined) return;
    writer.varint(placement.since);
    writeList(writer, placement.jobs, (into, one) => {
      writeRule(into, one);
      into.varint(one.mixedUntilMs);
    });
  }

  /** Reads what `write` wrote: restores the reports and returns the placement. Throws as readList does. */
  read(reader: ByteReader): Placement | undefined {
    this.#reports.clear();
    for (const report of readList(reader, readReport)) this.#reports.set(report.nodeId, report);
    if (reader.u8() === 0) return undefined;
    const since = reader.varint();
    const jobs = readList(reader, (from) => ({ ...readRule(from), mixedUntilMs: from.varint() }));
    return { since, jobs };
  }
}

/** As if the rules of these jobs had just changed, in the table of that version. */
export function withMixedJobs(
  placement: Placement | undefined,
  mixed: readonly string[],
  version: number,
): Placement {
  const jobs = new Map(placement?.jobs.map((one) => [one.job, one]));
  for (const job of mixed)
    jobs.set(job, { job, labels: jobs.get(job)?.labels ?? [], mixedUntilMs: unsettledMs });
  return { since: version, jobs: [...jobs.values()].sort((a, b) => compareBytes(a.job, b.job)) };
}

function changedTo(before: JobPlacement | undefined, rule: PlacementRule): JobPlacement {
  const { labels = [] } = before ?? {};
  const isSame = labels.length === rule.labels.length && labels.every((name, i) => name === rule.labels[i]);
  return before !== undefined && isSame ? before : { ...rule, mixedUntilMs: unsettledMs };
}

export function writeRule(writer: ByteWriter, { job, labels }: PlacementRule): void {
  writer.text(job);
  writeList(writer, labels, writeText);
}

export const readRule = (reader: ByteReader): PlacementRule => ({
  job: reader.text(),
  labels: readList(reader, readText),
});

export function writeReport(writer: ByteWriter, report: PlacementReport): void {
  writer.text(report.nodeId);
  writeList(writer, report.rules, writeRule);
  writer.varint(report.since);
  writer.varint(report.atMs);
  writer.varint(report.keptMs);
}

/** Throws as readList does. */
export function readReport(reader: ByteReader): PlacementReport {
  return {
    nodeId: reader.text(),
    rules: readList(reader, readRule),
    since: reader.varint(),
    atMs: reader.varint(),
    keptMs: reader.varint(),
  };
}
