/** What a drill observed, and whether the cluster kept its promises. Pure. */

/** A result that lacks acknowledged samples is `warned` with a warning, `noted` with only an info, or else `silent`. */
export type QueryKind = 'complete' | 'warned' | 'noted' | 'silent';
export type QueryCounts = Record<QueryKind | 'failed', number>;

export function queryKind(missing: number, warnings: readonly string[], infos: readonly string[]): QueryKind {
  if (missing === 0) return 'complete';
  if (warnings.length > 0) return 'warned';
  return infos.length > 0 ? 'noted' : 'silent';
}

export interface Audit {
  /** False if no endpoint responded for some of the samples. */
  readonly isComplete: boolean;
  /** Acknowledged samples that no endpoint returned at the end. */
  readonly lost: number;
  /** What the cluster said about them. */
  readonly warning: string | undefined;
}

export interface ScrapeGap {
  readonly gapMs: number;
  readonly intervalMs: number;
  readonly target: string;
}

export interface Findings {
  readonly drill: string;
  readonly durationMs: number;
  /** Changes of a node's state or of the leader. */
  readonly clusterChanges: number;
  readonly acknowledged: number;
  readonly audit: Audit;
  readonly queries: Readonly<QueryCounts>;
  readonly writeOutageMs: number;
  /** Null, here and below: not measured. */
  readonly scrapeGap: ScrapeGap | null;
  readonly alertFlaps: number | null;
  readonly notifications: number | null;
}

/** The cluster promises no durations, so these count only if the operator sets them. */
export interface Limits {
  readonly writeOutageMs?: number | undefined;
  readonly scrapeGapMs?: number | undefined;
}

export type Check = 'lost' | 'silent' | 'flaps' | 'writeOutage' | 'scrapeGap';

export interface Verdict {
  readonly outcome: 'passed' | 'failed' | 'inconclusive';
  readonly failed: readonly Check[];
  /** Why the drill could not decide everything that it was asked to. */
  readonly undecided: readonly string[];
}

export function verdictOf(findings: Findings, limits: Limits, hasAllFaults = true): Verdict {
  const { acknowledged, audit, queries, alertFlaps, writeOutageMs, scrapeGap } = findings;
  const isFailed: Record<Check, boolean> = {
    lost: audit.lost > 0,
    silent: queries.silent > 0,
    flaps: (alertFlaps ?? 0) > 0,
    writeOutage: writeOutageMs > (limits.writeOutageMs ?? Number.POSITIVE_INFINITY),
    scrapeGap: (scrapeGap?.gapMs ?? 0) > (limits.scrapeGapMs ?? Number.POSITIVE_INFINITY),
  };
  const failed = (Object.keys(isFailed) as Check[]).filter((check) => isFailed[check]);
  const undecided = [
    ...(hasAllFaults ? [] : ['not all faults were injected']),
    ...(acknowledged === 0 ? ['no write was acknowledged'] : []),
    ...(audit.isComplete ? [] : ['no node responded to the final queries']),
    ...(limits.scrapeGapMs !== undefined && scrapeGap === null ? ['no scrape gap was measured'] : []),
  ];
  if (failed.length > 0) return { outcome: 'failed', failed, undecided };
  return { outcome: undecided.length > 0 ? 'inconclusive' : 'passed', failed, undecided };
}
