/**
 * Sends the built-in alerts. One node, the reporter, asks the others for their readings, so the alerts need no scrape,
 * no readable shard and no quorum. Raft keeps their state for the next reporter.
 */
import { type Reading, readingsCall } from '../../../actors/index.ts';
import {
  type OutgoingOptions,
  outgoingLabels,
  type PostedAlert,
  type RuleGroupConfig,
} from '../../../alerts/rules/index.ts';
import { putJson, readJson } from '../../../alerts/state/index.ts';
import { type ClusterParts, memberHasVersion } from '../../../cluster/index.ts';
import { type Clock, errorText, type Logger, repeat, type Timer } from '../../../lib/base/index.ts';
import type { Calls } from '../../../lib/calls/index.ts';
import { Labels } from '../../../lib/model/index.ts';
import type { ClusterOverview } from '../../../server/api/index.ts';
import { fullOwners } from '../../../storage/shards/index.ts';
import type { NearGroup } from '../../limits/index.ts';
import type { ClusterStatus } from '../cluster_status.ts';
import { AlertStates, type BuiltinAlert, type Round, type SavedStates } from './alert_states.ts';
import { readingsOfOlderNode } from './compat/readings_0_10.ts';
import { conditionsOf, watchedMetrics } from './conditions.ts';
import { builtinAlerts } from './definitions.ts';
import { type ScrapedNode, scrapedMsMax } from './scraped_nodes.ts';
import { startsAfter } from './starts.ts';

const roundMs = 15_000;
const resendMs = 60_000;
const lifetimeMs = 4 * resendMs;
/** After a longer time between two rounds, the machine has slept or its clock has stepped. */
const pauseMs = 2 * 60_000;
/** How long a node that has started may take to notice the problems of the cluster, and its own. */
const settleMs = { cluster: 30_000, node: 2 * 60_000 };
/** A query may fail for this long, as in a failover, before the rules count as having no data. */
const doubtMsMax = 60_000;
const stateKey = 'builtin/alerts';
const stateLifetimeMs = 30 * 86_400_000;
const commitDeadlineMs = 2_000;

export interface ReporterDeps {
  readonly cluster: ClusterParts<'members' | 'nodeId' | 'raft' | 'shards'>;
  readonly calls: Pick<Calls, 'node'>;
  readonly status: Pick<ClusterStatus, 'viewWith'>;
  readonly quorum: { readonly mayActAlone: boolean };
  readonly disabled: readonly string[];
  readonly ruleGroups: () => Iterable<RuleGroupConfig>;
  readonly nearGroups?: () => readonly NearGroup[];
  readonly scraped: (signal: AbortSignal) => Promise<readonly ScrapedNode[]>;
  /** Undefined while this node must send nothing. */
  readonly outgoing: () => OutgoingOptions | undefined;
  readonly send: (alerts: readonly PostedAlert[]) => Promise<unknown>;
  readonly clock: Clock;
  readonly log: Logger;
}

const isoTime = (timeMs: number): string => new Date(timeMs).toISOString();

/** Annotations change all the time, and are no reason to write. */
const signatureOf = ({ pending, firing, job, starts }: SavedStates): string =>
  JSON.stringify([pending, job, starts, firing.map(([key, { annotations: _, ...alert }]) => [key, alert])]);
const emptyStates: SavedStates = { pending: [], firing: [] };

/** For each name of a built-in alert, this has the expressions of the team's rules with that name. */
type Namesakes = ReadonlyMap<string, readonly string[]>;

/** A tenant or a restricted editor must not be able to replace a built-in alert. */
function namesakesIn(groups: Iterable<RuleGroupConfig>): Namesakes {
  const exprs = new Map<string, string[]>();
  for (const { rules, confinement } of groups)
    for (const { alert, expr } of confinement === undefined ? rules : [])
      if (alert !== 'TorchringDiskFull' && Object.hasOwn(builtinAlerts, alert))
        exprs.getOrInsert(alert, []).push(expr);
  return exprs;
}

/** An expression that selects another job anywhere lacks at least a part of its data. */
const readsJob = (expr: string, job: string): boolean =>
  expr.matchAll(/\bjob\s*=\s*(["'`])(.*?)\1/g).every(([, , selected]) => selected === job);

/** What the reporter forgets when another node takes its place. */
class Term {
  readonly states = new AlertStates();
  /** The signature of the saved state that `states` includes. */
  known = '';
  /** The resolutions that have yet to be sent. */
  ended: { readonly alert: BuiltinAlert; readonly endsAtMs: number }[] = [];
  sent = { keys: '', atMs: 0 };
  hasWarned = false;
  /** The time since which the query for the scraped nodes has failed. */
  doubtSinceMs: number | undefined;
}

export class Reporter {
  readonly #deps: ReporterDeps;
  readonly #timer: Timer;
  #term: Term | undefined;
  #awakeSinceMs: number;
  #lastRoundMs: number;

  constructor(deps: ReporterDeps) {
    const { clock, log } = deps;
    this.#deps = deps;
    this.#awakeSinceMs = this.#lastRoundMs = clock.nowMs();
    this.#timer = repeat(clock, roundMs, (signal) =>
      this.#round(signal).catch((error: unknown) => {
        if (!signal.aborted && this.#term?.hasWarned !== true)
          log.warn({ err: errorText(error) }, 'Failed to send the built-in alerts; retrying');
        if (this.#term !== undefined) this.#term.hasWarned = true;
      }),
    );
  }

  stop(): void {
    this.#timer.cancel();
  }

  #isUp(id: string): boolean {
    return ['alive', 'suspect'].includes(this.#deps.cluster.members.get(id)?.state ?? '');
  }

  #hasReadings(id: string): boolean {
    const { members, nodeId } = this.#deps.cluster;
    return id === nodeId || memberHasVersion(members.get(id)?.meta, '0.11');
  }

  /** An owner of shards is healthy and has the configuration. The leader may be a witness without it. */
  get #isReporter(): boolean {
    const { shards, nodeId } = this.#deps.cluster;
    const table = shards.table();
    const first = table?.shards.find(({ owner }) => this.#isUp(owner) && this.#hasReadings(owner));
    return table !== undefined && (first?.owner ?? shards.standIn()) === nodeId;
  }

  async #round(signal: AbortSignal): Promise<void> {
    const { cluster, status, quorum, disabled, clock } = this.#deps;
    if (Math.abs(clock.nowMs() - this.#lastRoundMs) > pauseMs) this.#awakeSinceMs = clock.nowMs();
    this.#lastRoundMs = clock.nowMs();
    const outgoing = this.#isReporter && !disabled.includes('all') ? this.#deps.outgoing() : undefined;
    if (outgoing === undefined) return this.#endTerm();
    this.#term ??= new Term();
    const term = this.#term;
    const ruleNames = namesakesIn(this.#deps.ruleGroups());
    const [readings, scraped] = await Promise.all([
      this.#read(signal),
      ruleNames.size === 0 ? [] : this.#deps.scraped(signal).catch(() => undefined),
    ]);
    signal.throwIfAborted();
    const view = status.viewWith(
      new Map([...readings].map(([node, own]) => [node, own?.flatMap(({ problems }) => problems)])),
    );
    const trends = new Map(
      [...readings].flatMap(([node, own]) => (own ? [[node, own.flatMap((one) => one.trends)]] : [])),
    );
    const full = this.#fullOwners();
    const nowMs = Math.floor(clock.nowMs());
    this.#mergeStored(term, nowMs);
    term.states.starts = startsAfter(term.states.starts, view.members, nowMs);
    const facts = { view, trends, fullOwners: full, starts: term.states.starts };
    const conditions = conditionsOf({ ...facts, nearGroups: this.#deps.nearGroups?.() ?? [] }).filter(
      ({ name }) => !disabled.includes(name),
    );
    const mayFire = !cluster.raft.lacksQuorum || quorum.mayActAlone;
    term.doubtSinceMs = scraped === undefined ? (term.doubtSinceMs ?? nowMs) : undefined;
    const jobs = (scraped ?? []).map(({ job }) => job).sort();
    if (ruleNames.size === 0) term.states.job = undefined;
    else if (!jobs.includes(term.states.job ?? '')) term.states.job = jobs[0] ?? term.states.job;
    const { firing, ended } = term.states.step(conditions, {
      nowMs,
      awakeSinceMs: this.#awakeSinceMs,
      mayFire,
      isSettled: (node) =>
        node === undefined
          ? nowMs - this.#awakeSinceMs >= settleMs.cluster
          : cluster.members.statusOf(node) === 'forgotten' ||
            (readings.get(node) !== undefined &&
              nowMs - (cluster.members.get(node)?.meta.startedAtMs ?? 0) >= settleMs.node),
      ruleNames,
      isLeftToRule: this.#leavesToRule(ruleNames, view, scraped ?? [], full.length > 0),
    });
    // A rule of the same name may have raised the same alert, and then it decides when that ends.
    const own = ended.filter(
      ({ labels, isLeftToRule }) => !isLeftToRule && !ruleNames.has(labels['alertname'] ?? ''),
    );
    term.ended = [
      ...term.ended.filter(({ endsAtMs }) => nowMs - endsAtMs < lifetimeMs),
      ...own.map((alert) => ({ alert, endsAtMs: nowMs })),
    ];
    await this.#save(term, nowMs);
    if (mayFire)
      await this.#send(
        term,
        firing.filter(({ isLeftToRule }) => !isLeftToRule),
        outgoing,
      );
  }

  /** A node that does not respond in time has undefined. */
  async #read(signal: AbortSignal): Promise<Map<string, Reading[] | undefined>> {
    const { cluster, calls } = this.#deps;
    const nodes = cluster.members
      .all()
      .flatMap(({ state, meta: { id } }) => (state === 'alive' ? id : []))
      .sort();
    const read = (node: string): Promise<Reading[]> =>
      this.#hasReadings(node)
        ? calls.node(node, readingsCall, watchedMetrics, { signal })
        : readingsOfOlderNode(calls, node, signal);
    const all = await Promise.all(nodes.map((node) => read(node).catch(() => undefined)));
    return new Map(nodes.map((node, at) => [node, all[at]]));
  }

  #fullOwners(): string[] {
    const { members, shards } = this.#deps.cluster;
    const table = shards.table();
    const full = members.all().flatMap(({ meta }) => (meta.isDiskFull && this.#isUp(meta.id) ? meta.id : []));
    return table === undefined ? [] : fullOwners(table, full);
  }

  /**
   * A rule with the name of a built-in alert replaces it, for as long as the rule has data to work with. An outage holds the
   * rule, and then the new alerts go out from here. They have the rule's labels, so its own merge with them later. That is
   * not true of `instance`, which depends on the scrape job.
   */
  #leavesToRule(
    namesakes: Namesakes,
    { frozen, verdict }: ClusterOverview,
    scraped: readonly ScrapedNode[],
    isDiskFull: boolean,
  ): Round['isLeftToRule'] {
    const { cluster, clock } = this.#deps;
    const nowMs = clock.nowMs();
    const isHeld = frozen || isDiskFull || verdict.problems.some(({ code }) => code === 'data_unavailable');
    const isUnknown = nowMs - (this.#term?.doubtSinceMs ?? -Infinity) < doubtMsMax;
    const isNew = (id: string): boolean =>
      nowMs - (cluster.members.get(id)?.meta.startedAtMs ?? 0) < scrapedMsMax;
    return ({ name, labels, node }, before) => {
      const exprs = namesakes.get(name);
      if (exprs === undefined || before?.isLeftToRule === false) return false;
      // A node that has just started may have yet to be scraped.
      if (before !== undefined && (isHeld || isUnknown || isNew(node ?? cluster.nodeId))) return true;
      // Any running node exports the problems of the cluster. A node of 0.10 does not export its ID.
      const isAnyEnough = node === undefined || !this.#hasReadings(node);
      const hasData = scraped.some(
        ({ job, member }) =>
          (isAnyEnough ? this.#isUp(member) : member === node) && exprs.some((expr) => readsJob(expr, job)),
      );
      return hasData && (!isHeld || labels?.['instance'] !== undefined);
    };
  }

  #mergeStored(term: Term, nowMs: number): void {
    const entry = this.#deps.cluster.raft.keyed('rule').get(stateKey);
    const stored = entry === undefined ? emptyStates : readJson<SavedStates>(entry);
    if (signatureOf(stored) !== term.known) term.states.merge(stored, nowMs);
    term.known = signatureOf(stored);
  }

  /** The next reporter must learn of the alerts that began without a quorum, or it would neither renew nor resolve them. */
  async #endTerm(): Promise<void> {
    const [term, nowMs] = [this.#term, Math.floor(this.#deps.clock.nowMs())];
    this.#term = undefined;
    if (term === undefined || signatureOf(term.states.saved) === term.known) return;
    this.#mergeStored(term, nowMs);
    await this.#save(term, nowMs);
  }

  /** Never rejects: the next round tries again. */
  async #save(term: Term, nowMs: number): Promise<void> {
    const { raft } = this.#deps.cluster;
    const { saved } = term.states;
    if (signatureOf(saved) === term.known || raft.lacksQuorum) return;
    const update =
      signatureOf(saved) === signatureOf(emptyStates)
        ? ({ space: 'rule', remove: stateKey } as const)
        : putJson('rule', stateKey, saved, nowMs + stateLifetimeMs);
    await raft.propose({ kind: 'updateEntries', updates: [update] }, commitDeadlineMs).then(
      () => {
        term.known = signatureOf(saved);
      },
      () => undefined,
    );
  }

  async #send(term: Term, firing: readonly BuiltinAlert[], outgoing: OutgoingOptions): Promise<void> {
    const nowMs = this.#deps.clock.nowMs();
    const keys = JSON.stringify(firing.map(({ labels }) => labels));
    const isDue = keys !== term.sent.keys || Math.abs(nowMs - term.sent.atMs) >= resendMs;
    if (!isDue && term.ended.length === 0) return;
    const all = [...term.ended, ...firing.map((alert) => ({ alert, endsAtMs: nowMs + lifetimeMs }))];
    const posted = all.flatMap(({ alert: { labels, annotations, startsAtMs }, endsAtMs }): PostedAlert[] => {
      const relabeled = outgoingLabels(Labels.fromRecord(labels), outgoing)?.toRecord();
      // The clock of an earlier reporter may have been ahead.
      const times = { startsAt: isoTime(Math.min(startsAtMs, nowMs, endsAtMs)), endsAt: isoTime(endsAtMs) };
      return relabeled
        ? [{ labels: relabeled, annotations, ...times, generatorURL: outgoing.externalUrl }]
        : [];
    });
    if (posted.length > 0) await this.#deps.send(posted);
    Object.assign(term, { ended: [], sent: { keys, atMs: nowMs }, hasWarned: false });
  }
}
