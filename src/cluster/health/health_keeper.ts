/** Decides, on the leader, which sick nodes are demoted and when they return. Pure. Each term has a new one. */
import { assert } from '../../lib/base/index.ts';
import { isLiving, type Member } from '../gossip/types.ts';
import type { ShardTable } from '../ring/shard_table.ts';
import { hasTemporaryOwner } from '../ring/table.ts';
import { hungMs, starvedCount } from './cpu_shortage.ts';
import { type Dated, diagnose, type Finding, isFailing, isOneLink, type Symptom } from './diagnosis.ts';
import { egressFinding, isDivided, isEgress } from './egress.ts';
import type { HealthReport } from './evidence.ts';
import { demotedIn, type Exemption, type HealthRecord } from './health_records.ts';
import type { Presence } from './presence.ts';

/** A finding counts once a report that is this much newer repeats it. By then all nodes have reported a common cause. */
const confirmMs = 2_000;
const reportAgeMs = { fresh: 5_000, max: 30_000 } as const;
const probationMs = { first: 30_000, max: 32 * 60_000, forgottenAfter: 60 * 60_000 } as const;
/** A delay has moved with the work if it ends this soon after a demotion, and appears this soon on another node. */
const movedWithinMs = 20_000;
/** Nodes report the waits of a CPU shortage for this long after it has ended. */
const afterShortageMs = 10_000;
/** From causes to their effects. */
const symptoms: readonly Symptom[] = ['wal', 'raftLog', 'worker', 'link', 'flapping', 'egress'];

export interface KeeperSettings {
  readonly nodeId: string;
  readonly isDemotionOn: boolean;
  readonly minInSync: number;
}

export interface HealthFacts {
  readonly nowMs: number;
  readonly records: readonly HealthRecord[];
  /** Up or down, but neither drained nor forgotten. */
  readonly members: readonly Member[];
  readonly presence: Pick<Presence, 'isRunning' | 'isSettled' | 'isFlapping'>;
  readonly table: ShardTable;
}

export class HealthKeeper {
  readonly reports: Map<string, Dated<HealthReport>> = new Map();
  readonly #settings: KeeperSettings;
  readonly #startMs: number;
  #shortageMs = Number.NEGATIVE_INFINITY;
  #sickSinceMs = new Map<string, number>();
  #egress: readonly Dated<Finding>[] = [];
  #egressSinceMs = new Map<string, number>();
  /** By node: when it was last sick or silent, and when it last had the symptom that its record names. */
  readonly #unwellMs = new Map<string, number>();
  readonly #symptomMs = new Map<string, number>();
  readonly #recordedMs = new Map<string, number>();

  constructor(settings: KeeperSettings, nowMs: number) {
    this.#settings = settings;
    this.#startMs = nowMs;
  }

  /** A node that lacked the last leader needs a moment to find this one, which says nothing about their link. */
  note(report: Dated<HealthReport>): void {
    const lacksQuorum = report.lacksQuorum && report.atMs - this.#startMs > reportAgeMs.fresh;
    this.reports.set(report.node, { ...report, lacksQuorum });
  }

  /** Returns the records to commit, if they change. */
  tick(facts: HealthFacts): readonly HealthRecord[] | undefined {
    const { nowMs, members } = facts;
    for (const [node, { atMs }] of this.reports)
      if (nowMs - atMs > reportAgeMs.max) this.reports.delete(node);
    const findings = this.#findings(facts);
    this.#sickSinceMs = firstSeen(findings, this.#sickSinceMs);
    this.#egress = [...this.reports.values()]
      .filter(({ node }) => this.#hasFreshReport(node, nowMs) && facts.presence.isRunning(node))
      .flatMap((report) => egressFinding(report) ?? []);
    this.#egressSinceMs = firstSeen(this.#egress, this.#egressSinceMs);
    let records = facts.records.filter(({ node }) => members.some(({ meta }) => meta.id === node));
    for (const member of members) {
      const { id } = member.meta;
      const before = records.find(({ node }) => node === id);
      const finding = [...findings, ...this.#egress].find(
        (one) => one.node === id && this.#counts(one, before),
      );
      const next = this.#next(member, before, finding, { ...facts, records });
      if (next !== before) records = [...records.filter((one) => one !== before), ...(next ? [next] : [])];
    }
    assert(demotedIn(records).length <= demotedMax(facts), 'demoted nodes are a minority');
    const isSame =
      records.length === facts.records.length && records.every((one) => facts.records.includes(one));
    return isSame ? undefined : records;
  }

  /** A finding needs confirmation, unless the node's record already says as much. */
  #counts(finding: Dated<Finding>, record: HealthRecord | undefined): boolean {
    const { node, symptom, atMs } = finding;
    if (record !== undefined && record.state !== 'recovered' && (isEgress(finding) || !isEgress(record)))
      return true;
    const sinceMs = (isEgress(finding) ? this.#egressSinceMs : this.#sickSinceMs).get(node) ?? atMs;
    return symptom === 'flapping' || atMs - sinceMs >= confirmMs;
  }

  #findings({ nowMs, records, members, presence, table }: HealthFacts): Dated<Finding>[] {
    const { nodeId: leader } = this.#settings;
    const ids = members.map(({ meta }) => meta.id);
    const watched = new Set(
      records.filter((one) => one.state !== 'recovered' && !isEgress(one)).map(({ node }) => node),
    );
    const isJudged = (id: string): boolean =>
      watched.has(id) ? presence.isRunning(id) : presence.isSettled(id, nowMs);
    const costOf = (id: string): number => {
      if (watched.has(id)) return 0;
      const inSync = table.shards.filter((shard) => shard.inSync.includes(id));
      const alone = inSync.filter((shard) => shard.inSync.length === 1);
      return 1 + alone.length * table.shards.length + inSync.length;
    };
    const found = diagnose({
      leader,
      nodes: new Set(ids.filter(isJudged)),
      reports: [...this.reports.values()].filter(({ node }) => presence.isRunning(node)),
      freshSinceMs: nowMs - reportAgeMs.fresh,
      costOf,
    });
    for (const node of ids)
      if (presence.isFlapping(node, nowMs) && !found.some((one) => one.node === node))
        found.push({ node, symptom: 'flapping', peers: [], waitMs: 0, usualMs: 0, atMs: nowMs });
    if (starvedCount(this.reports.values()) > 0) this.#shortageMs = nowMs;
    if (nowMs - this.#shortageMs >= afterShortageMs) return found;
    // The shortage explains neither the disk of a node that has CPU, nor a fault for which it was demoted before.
    const isOwnFault = ({ node, symptom }: Finding): boolean =>
      this.reports.get(node)?.isStarved !== true &&
      (symptom === 'wal' || symptom === 'raftLog' || demotedIn(records).includes(node));
    return found.filter((finding) => finding.waitMs >= hungMs || isOwnFault(finding));
  }

  #next(
    member: Member,
    before: HealthRecord | undefined,
    found: Dated<Finding> | undefined,
    facts: HealthFacts,
  ): HealthRecord | undefined {
    if (found === undefined) return before && this.#withoutSymptom(member, before, facts);
    const { atMs: _, ...finding } = { ...found, peers: peersSoFar(found, before) };
    const { id, startedAtMs } = member.meta;
    const { nowMs } = facts;
    let record = before;
    if (record === undefined || record.state === 'recovered') {
      // A suspect that does not report is about to be declared dead, which costs it no probation.
      if (member.state === 'suspect' && !this.#hasFreshReport(id, nowMs)) return before;
      const doubledMs = Math.min(2 * (before?.probationMs ?? probationMs.first / 2), probationMs.max);
      this.#recordedMs.set(id, nowMs);
      record = { ...finding, state: 'demoted', probationMs: doubledMs, startedAtMs };
    } else if (saysMore(finding, record) || this.#msSince(this.#symptomMs, id, nowMs) > symptomKeptMs(record))
      record = { ...record, ...finding };
    // The former symptom had ended. If it stayed in the record, queries would skip a node that responds.
    if (record.trial === 'running') record = { ...record, ...finding, trial: 'failed' };
    this.#unwellMs.set(id, nowMs);
    if (finding.symptom === record.symptom && (isFailing(finding) || !isFailing(record)))
      this.#symptomMs.set(id, nowMs);
    const state = this.#stateOf(record, isFailing(record) && !isOneLink(record), facts);
    return state === record.state ? record : { ...record, state };
  }

  #withoutSymptom(
    { meta, state }: Member,
    record: HealthRecord,
    facts: HealthFacts,
  ): HealthRecord | undefined {
    const { nowMs, records } = facts;
    const healthyMs = (): number => this.#msSince(this.#unwellMs, meta.id, nowMs);
    if (record.state === 'recovered')
      return healthyMs() > record.probationMs + probationMs.forgottenAfter ? undefined : record;
    if (!isLiving(state) || !this.#hasFreshReport(meta.id, nowMs)) this.#unwellMs.set(meta.id, nowMs);
    const seemsWell = healthyMs() > reportAgeMs.fresh;
    const mustReturn =
      record.state === 'demoted' &&
      (this.#stateOf(record, !seemsWell && !isEgress(record), facts) !== 'demoted' ||
        ((seemsWell || !facts.presence.isRunning(meta.id)) &&
          records.some((other) => other.state === 'outnumbered' && this.#sickSinceMs.has(other.node))));
    // A restart is the usual remedy.
    const hasRestarted = meta.startedAtMs !== record.startedAtMs;
    const hasPassed = healthyMs() >= (record.state === 'demoted' ? record.probationMs : probationMs.first);
    if (mustReturn || hasRestarted || hasPassed) return { ...record, state: 'recovered' };
    if (record.trial === 'running' && !isLiving(state)) return { ...record, trial: 'failed' };
    const mayFollow = seemsWell && record.state === 'demoted' && !isEgress(record);
    return mayFollow && record.trial === undefined ? { ...record, trial: 'running' } : record;
  }

  /** The replicas of a node that `isUseless` are no reason to keep it. */
  #stateOf(record: HealthRecord, isUseless: boolean, facts: HealthFacts): HealthRecord['state'] {
    const { node, state } = record;
    const { isDemotionOn, minInSync } = this.#settings;
    if (!isDemotionOn) return 'disabled';
    const isNew = !demotedIn(facts.records).includes(node);
    if (isEgress(record)) {
      const exemption = this.#egressExemption(record, facts);
      if (exemption !== undefined) return exemption;
    } else if (!isFailing(record) && (state === 'load' || (isNew && this.#hasMovedHere(node, facts))))
      return 'load';
    const demoted = demotedIn(facts.records).filter((id) => id !== node);
    const sick = new Set([...this.#sickSinceMs.keys(), node]);
    if (demoted.length >= demotedMax(facts) || (isNew && sick.size > demotedMax(facts))) return 'outnumbered';
    const usable = facts.members
      .filter((one) => isLiving(one.state) && one.meta.role === 'node' && one.meta.isDiskFull !== true)
      .map(({ meta }) => meta.id)
      .filter((id) => id !== node && !demoted.includes(id));
    const { shards } = facts.table;
    const copies = Math.min(...shards.map(({ replicas }) => replicas.length));
    // A temporary owner lacks the shard's history.
    const isNeeded = shards
      .map((entry) => entry.replicas.slice(hasTemporaryOwner(entry, copies) ? 1 : 0))
      .some(
        (replicas) =>
          replicas.includes(node) && replicas.filter((id) => usable.includes(id)).length < minInSync,
      );
    return usable.length === 0 || (isNeeded && !isUseless) ? 'needed' : 'demoted';
  }

  /** Only a minority can be demoted, so the node makes room for one that is slow. */
  #egressExemption(record: HealthRecord, facts: HealthFacts): Exemption | undefined {
    const others = facts.records.filter(({ node, state }) => node !== record.node && state !== 'recovered');
    if (isDivided(record, [record, ...others, ...this.#egress])) return 'divided';
    const isOverload = this.#sickSinceMs.size > demotedMax(facts);
    const worse = others
      .filter(({ state }) => state !== 'divided' && state !== 'load')
      .filter((other) => !isEgress(other) && !isOverload && this.#sickSinceMs.has(other.node));
    return worse.length >= demotedMax(facts) ? 'outnumbered' : undefined;
  }

  /** A huge target slows whichever node owns it, and a storm of alerts whichever leads. Demoting each in turn would not help. */
  #hasMovedHere(node: string, { records, nowMs }: HealthFacts): boolean {
    const sickForMs = (id: string): number =>
      this.#msSince(this.#recordedMs, id, nowMs) - this.#msSince(this.#symptomMs, id, nowMs);
    return records.some(
      (other) =>
        other.node !== node &&
        (other.state === 'load' || (other.state === 'demoted' && sickForMs(other.node) < movedWithinMs)) &&
        !isEgress(other) &&
        !isOneLink(other) &&
        this.#hasFreshReport(other.node, nowMs) &&
        !this.#sickSinceMs.has(other.node) &&
        this.#msSince(this.#symptomMs, other.node, nowMs) < movedWithinMs,
    );
  }

  #hasFreshReport(node: string, nowMs: number): boolean {
    return nowMs - (this.reports.get(node)?.atMs ?? -Infinity) <= reportAgeMs.fresh;
  }

  /** A new leader assumes the worst about the time before its term. */
  #msSince(times: ReadonlyMap<string, number>, node: string, nowMs: number): number {
    return nowMs - (times.get(node) ?? this.#startMs);
  }
}

const firstSeen = (
  findings: readonly Dated<Finding>[],
  before: ReadonlyMap<string, number>,
): Map<string, number> => new Map(findings.map(({ node, atMs }) => [node, before.get(node) ?? atMs]));

/** An outnumbered node may be demoted at any moment. Queries must not skip it then for a stall that has ended. */
const symptomKeptMs = ({ state }: HealthRecord): number =>
  state === 'outnumbered' ? reportAgeMs.fresh : probationMs.first;

const demotedMax = ({ members }: HealthFacts): number => Math.max(0, Math.floor((members.length - 1) / 2));

/** A node that gossip has lost shows only its link to each leader in turn. */
function peersSoFar({ symptom, peers }: Finding, record: HealthRecord | undefined): readonly string[] {
  if (symptom !== 'link' || record === undefined || record.state === 'recovered') return peers;
  return [...new Set([...record.peers, ...peers])].sort();
}

/** Whether the finding is nearer to the cause than the record, or more severe. */
function saysMore(finding: Finding, record: Finding): boolean {
  if (finding.symptom !== record.symptom)
    return symptoms.indexOf(finding.symptom) < symptoms.indexOf(record.symptom);
  if (isEgress(finding)) return JSON.stringify(finding.unreached) !== JSON.stringify(record.unreached);
  if (finding.peers.length !== record.peers.length) return finding.peers.length > record.peers.length;
  return isFailing(finding) && !isFailing(record);
}
