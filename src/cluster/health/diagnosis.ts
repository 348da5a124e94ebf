/** Finds the fewest nodes without which the others are healthy among themselves. Pure. */
import {
  type HealthReport,
  slowMs,
  stalledMs,
  type Unreached,
  type Wait,
  type WaitKind,
} from './evidence.ts';

/** `flapping`: gossip keeps declaring the same process dead. `egress`: peers reach destinations that the node does not. */
export type Symptom = WaitKind | 'flapping' | 'egress';

export interface Finding {
  readonly node: string;
  readonly symptom: Symptom;
  /** The other ends of its slow links, sorted. */
  readonly peers: readonly string[];
  readonly waitMs: number;
  /** The same wait on the other nodes. */
  readonly usualMs: number;
  /** The evidence of `egress`. */
  readonly unreached?: readonly Unreached[];
}

/** `atMs` is when the leader received the report, or the newest report behind a finding. */
export type Dated<T> = T & { readonly atMs: number };

export interface Examination {
  readonly leader: string;
  /** The nodes that are judged. Links to any other are ignored. */
  readonly nodes: ReadonlySet<string>;
  readonly reports: readonly Dated<HealthReport>[];
  /** Older reports only say what is usual. */
  readonly freshSinceMs: number;
  /** If the evidence against both ends of a link is equal, the node with the lower cost is blamed. */
  readonly costOf: (node: string) => number;
}

/** A wait must also be this many times the usual one. */
const slowerTimes = 4;

interface Link {
  readonly ends: readonly [string, string];
  readonly waitMs: number;
  readonly atMs: number;
}

export function diagnose(examination: Examination): Dated<Finding>[] {
  const { nodes, reports, freshSinceMs } = examination;
  const fresh = reports.filter(({ node, atMs }) => nodes.has(node) && atMs >= freshSinceMs);
  const own = fresh.flatMap((report) => ownFinding(report, examination) ?? []);
  const rest = new Set([...nodes].filter((node) => !own.some((finding) => finding.node === node)));
  return [...own, ...linkFindings(fresh, { ...examination, nodes: rest })];
}

export const isFailing = ({ symptom, waitMs }: Finding): boolean =>
  symptom === 'flapping' || waitMs >= stalledMs;

/** Whether the node at the other end may just as well be the cause. */
export const isOneLink = ({ peers }: Finding): boolean => peers.length === 1;

const currentMs = ({ latestMs, lastingMs }: Wait): number => Math.max(latestMs, lastingMs);

/** The shortest such wait; undefined if the node has none. */
export function waitOf({ waits }: HealthReport, kind: WaitKind): number | undefined {
  const own = waits.filter((wait) => wait.kind === kind).map(currentMs);
  return own.length === 0 ? undefined : Math.min(...own);
}

/** The upper median. Without anything to compare with, no wait is unusual. */
function usualWait(reports: readonly HealthReport[], kind: WaitKind): number {
  const sorted = reports.flatMap((report) => waitOf(report, kind) ?? []).sort((a, b) => a - b);
  return sorted[sorted.length >> 1] ?? Number.POSITIVE_INFINITY;
}

const limitMs = (kind: WaitKind, usualMs: number): number => Math.max(slowMs[kind], slowerTimes * usualMs);

function ownFinding(report: Dated<HealthReport>, { reports }: Examination): Dated<Finding> | undefined {
  const { node, waits, atMs } = report;
  const findingOf = (symptom: WaitKind): Dated<Finding> | undefined => {
    const waitMs = waits.find(({ kind }) => kind === symptom)?.lastingMs ?? 0;
    if (waitMs < slowMs[symptom]) return undefined;
    const usualMs = usualWait(
      reports.filter((other) => other !== report),
      symptom,
    );
    const isSlow = waitMs >= limitMs(symptom, usualMs);
    return isSlow ? { node, symptom, peers: [], waitMs, usualMs, atMs } : undefined;
  };
  const disk = findingOf('wal') ?? findingOf('raftLog');
  // A thread that does not run also sees its writes end late.
  return disk !== undefined && disk.waitMs > 2 * (waitOf(report, 'worker') ?? 0) ? disk : findingOf('worker');
}

/** Repeatedly takes the node with the most slow links. */
function linkFindings(fresh: readonly Dated<HealthReport>[], examination: Examination): Dated<Finding>[] {
  const usualMs = usualWait(examination.reports, 'link');
  let links = slowLinks(fresh, examination, usualMs, ({ lastingMs }) => lastingMs);
  // The links of one sick node do not all reach the limit in the same round.
  const suspected = slowLinks(fresh, examination, usualMs, currentMs);
  const findings: Dated<Finding>[] = [];
  while (links.length > 0) {
    const degreeOf = (node: string): number =>
      peersOf(node, suspected).filter((peer) => !findings.some((found) => found.node === peer)).length;
    const [node = ''] = [...new Set(links.flatMap(({ ends }) => ends))]
      .sort()
      .sort((a, b) => degreeOf(b) - degreeOf(a) || examination.costOf(a) - examination.costOf(b));
    const own = links.filter(({ ends }) => ends.includes(node));
    const waitMs = Math.max(...own.map((link) => link.waitMs));
    const atMs = Math.max(...own.map((link) => link.atMs));
    findings.push({ node, symptom: 'link', peers: peersOf(node, own), waitMs, usualMs, atMs });
    links = links.filter((link) => !own.includes(link));
  }
  return findings;
}

function peersOf(node: string, links: readonly Link[]): string[] {
  const ends = links.flatMap((link) => (link.ends.includes(node) ? link.ends : []));
  return [...new Set(ends)].filter((end) => end !== node).sort();
}

function slowLinks(
  fresh: readonly Dated<HealthReport>[],
  { leader, nodes }: Examination,
  usualMs: number,
  measure: (wait: Wait) => number,
): Link[] {
  const loads = new Map(fresh.map(({ node, loadMs }) => [node, loadMs]));
  const links: Link[] = [];
  for (const { node, waits, loadMs, lacksQuorum, atMs } of fresh) {
    if (lacksQuorum && node !== leader && stalledMs >= limitMs('link', usualMs))
      links.push({ ends: [node, leader], waitMs: stalledMs, atMs });
    for (const wait of waits.filter(({ kind }) => kind === 'link')) {
      const unexplainedMs = measure(wait) - loadMs - (loads.get(wait.peer) ?? 0);
      if (unexplainedMs >= limitMs('link', usualMs))
        links.push({ ends: [node, wait.peer], waitMs: measure(wait), atMs });
    }
  }
  return links.filter(({ ends }) => ends.every((end) => nodes.has(end)));
}
