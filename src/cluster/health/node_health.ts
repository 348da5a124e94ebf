/**
 * Brings this node's health reports to the leader, through another node if need be, and runs the leader's decisions.
 * The response tells a node that Raft cannot reach whether it is demoted, and that a quorum exists.
 */
import { create } from '@bufbuild/protobuf';
import {
  type HealthRequest,
  HealthRequestSchema,
  type HealthResponse,
  HealthResponseSchema,
} from '../../../proto/gen/torchring/v1/health_pb.ts';
import { type Clock, errorText, type Logger, type Problem, type TimedWrites } from '../../lib/base/index.ts';
import type { Calls } from '../../lib/rpc/index.ts';
import type { RaftGroup } from '../consensus/raft_group.ts';
import type { ControlCommand } from '../control/commands.ts';
import { isLiving, type Member } from '../gossip/types.ts';
import { starvedCount, starvedTimeoutFactor } from './cpu_shortage.ts';
import { isEgress } from './egress.ts';
import { type HealthReport, isNotable, slowMs, type Wait } from './evidence.ts';
import { HealthKeeper, type KeeperSettings } from './health_keeper.ts';
import {
  demotedIn,
  excludedIn,
  type HealthRecord,
  healthRecords,
  putHealthRecords,
} from './health_records.ts';
import { Presence } from './presence.ts';
import { Removals } from './removals.ts';

const deadlineMs = { report: 20_000, removal: 1_000 } as const;
/** While the cluster is short of CPU all nodes have something to report, which would starve the leader further. */
const reportIntervalMs = { quiet: 10_000, shortOfCpu: 3_000 } as const;
/** A node that rested between two delays would report the second too late to exonerate a peer that has it too. */
const calmAfterMs = 30_000;
/** A shorter shortage is a burst of work, such as a start or a heavy query. */
const shortageShownAfterMs = 20_000;
/**
 * A CPU shortage that delays no work is reported only after this time. Heavy queries, or the head flush that all nodes
 * begin together, can use all spare CPU for minutes without harm.
 */
const shortageLastsAfterMs = 300_000;
/** With fewer members than this, a node is never outnumbered by its peers. */
const membersMin = 3;
/** For how long a response shows that a quorum exists. A leader that has just been cut off responds too, but not for long. */
const quorumKnownMs = { atFirst: 3_500, confirmed: 20_000 } as const;
/** By then a node that Raft cannot reach has been demoted, or another node leads. */
const cutOffMsMax = 25_000;

interface Deps {
  readonly clock: Clock;
  readonly log: Logger;
  /** Connections for nothing else: on the others, one large packet that a link loses holds up all that follow. */
  readonly pool: Pick<Calls, 'call'>;
  readonly group: RaftGroup;
  readonly member: (id: string) => Member | undefined;
  readonly proposeAsLeader: (command: ControlCommand) => Promise<void>;
  /** `records`, `demoted` or `awaitsQuorum` has changed. */
  readonly onChange: () => void;
  readonly setTimeoutFactor: (factor: number) => void;
}

export class NodeHealth {
  readonly #settings: KeeperSettings;
  readonly #deps: Deps;
  readonly #presence = new Presence();
  #leading: { readonly term: number; readonly keeper: HealthKeeper; readonly removals: Removals } | undefined;
  #isProposing = false;
  #report: HealthReport | undefined;
  #sent = { atMs: Number.NEGATIVE_INFINITY, term: 0, wasNotable: false };
  #isUnanswered = false;
  #amissMs = Number.NEGATIVE_INFINITY;
  #relayTurn = 0;
  /** The leader's latest response. */
  #heard = { index: 0, isDemoted: false, untilMs: Number.NEGATIVE_INFINITY };
  /** By the leader's latest response. */
  #shortage = { nodes: 0, sinceMs: 0, untilMs: Number.NEGATIVE_INFINITY };
  /** Undefined while this node has the CPU that it needs. */
  #starvedSinceMs: number | undefined;
  #ledMs: number;
  #announced: readonly unknown[] = [];

  constructor(settings: KeeperSettings, deps: Deps) {
    this.#settings = settings;
    this.#deps = deps;
    this.#ledMs = deps.clock.monotonicMs();
  }

  get isMeasured(): boolean {
    const { state, isCurrent } = this.#deps.group.node;
    // Before it has caught up, a node cannot count the members.
    const count = isCurrent ? this.#members().length : Math.max(state.members.length, this.#voters().length);
    return count >= membersMin;
  }

  get raftLog(): TimedWrites {
    return this.#deps.group;
  }

  /** The sick nodes. Without a quorum there are none, because every node that is left has to work. */
  get records(): readonly HealthRecord[] {
    const { node } = this.#deps.group;
    return node.lacksQuorum || !node.isCurrent
      ? []
      : healthRecords(node.state).filter(({ state }) => state !== 'recovered');
  }

  get demoted(): readonly string[] {
    const { nodeId } = this.#settings;
    const { applied, lacksQuorum } = this.#deps.group.node;
    const demoted = demotedIn(this.records);
    const isNews =
      this.knowsQuorum && this.#heard.isDemoted && (lacksQuorum || this.#heard.index > applied.index);
    return isNews && !demoted.includes(nodeId) ? [...demoted, nodeId] : demoted;
  }

  /** The demoted nodes that get no samples either. */
  get excluded(): readonly string[] {
    const others = excludedIn(this.records).filter((id) => id !== this.#settings.nodeId);
    const isOnTrial = this.records.some(
      ({ node, trial }) => node === this.#settings.nodeId && trial === 'running',
    );
    return this.servesClients || isOnTrial ? others : [...others, this.#settings.nodeId];
  }

  get isDemoted(): boolean {
    return this.demoted.includes(this.#settings.nodeId);
  }

  /** A node that is demoted only for what it cannot reach outside still serves clients. */
  get servesClients(): boolean {
    const record = this.records.find(({ node }) => node === this.#settings.nodeId);
    if (!this.isDemoted) return true;
    if (record !== undefined) return isEgress(record);
    // The leader's response may arrive before its record.
    return !this.#deps.group.node.lacksQuorum && (this.#report?.unreached?.length ?? 0) > 0;
  }

  /** Whether a leader has responded lately, be it through another node. */
  get knowsQuorum(): boolean {
    return this.#deps.clock.monotonicMs() < this.#heard.untilMs;
  }

  /** This node has no leader, but must not take over shards: the others have a quorum, and do its work or soon will. */
  get awaitsQuorum(): boolean {
    const { group, clock } = this.#deps;
    if (!group.node.lacksQuorum || !this.knowsQuorum) return false;
    return (
      this.#heard.isDemoted ||
      (this.#settings.isDemotionOn && clock.monotonicMs() - this.#ledMs < cutOffMsMax)
    );
  }

  /** Nothing is amiss on this node, nor on any that reports to it, so rounds may be skipped. */
  get isQuiet(): boolean {
    const { leader, term } = this.#deps.group.node;
    if (this.#report === undefined) return !this.isMeasured;
    const reports = [this.#report, ...(this.#leading?.keeper.reports.values() ?? [])];
    const isHeard = leader !== undefined && term === this.#sent.term && !this.#isUnanswered;
    const areAllAlive = this.#members().every(({ state }) => state === 'alive');
    const isCalm = this.#deps.clock.monotonicMs() - this.#amissMs >= calmAfterMs;
    return isCalm && isHeard && areAllAlive && this.records.length === 0 && !reports.some(isAmiss);
  }

  get isShortOfCpu(): boolean {
    return this.#deps.clock.monotonicMs() < this.#shortage.untilMs;
  }

  /** 0 unless the cluster has been short of CPU for a while. */
  get starvedNodes(): number {
    const { nodes, sinceMs } = this.#shortage;
    return this.isShortOfCpu && this.#deps.clock.monotonicMs() - sinceMs >= shortageShownAfterMs ? nodes : 0;
  }

  get isShortageLasting(): boolean {
    return (
      this.isShortOfCpu && this.#deps.clock.monotonicMs() - this.#shortage.sinceMs >= shortageLastsAfterMs
    );
  }

  /** A node that has stretched its timeouts on its own. A shortage of the whole cluster is reported once, as `cpu_short`. */
  problems(): Problem[] {
    const nowMs = this.#deps.clock.monotonicMs();
    const hasLasted = nowMs - (this.#starvedSinceMs ?? nowMs) >= shortageLastsAfterMs;
    if (!hasLasted || this.isShortOfCpu || this.#members().length < 2) return [];
    const message = `The node waits for a CPU for over half of the time, so it takes ${starvedTimeoutFactor} times as long to notice that a silent node is down`;
    return [{ code: 'node_cpu_short', severity: 'warning', message }];
  }

  /** Call in every round, with this node's measurements while `isMeasured`. */
  round(
    measured: Omit<HealthReport, 'node' | 'lacksQuorum' | 'isStarved'> | undefined,
    isStarved = false,
  ): void {
    const { group, clock } = this.#deps;
    if (group.node.leader !== undefined) this.#ledMs = clock.monotonicMs();
    this.#report = measured && {
      ...measured,
      isStarved,
      node: this.#settings.nodeId,
      lacksQuorum: group.node.lacksQuorum,
    };
    if (this.#report !== undefined) this.#send(this.#report);
    this.#starvedSinceMs = isStarved ? (this.#starvedSinceMs ?? clock.monotonicMs()) : undefined;
    // A starved node does not wait for the leader's verdict, which comes late, or never before the bootstrap.
    this.#deps.setTimeoutFactor(isStarved || this.isShortOfCpu ? starvedTimeoutFactor : 1);
    this.observeMembers();
    this.#decide();
    this.announce();
  }

  observeMembers(): void {
    const { group, clock } = this.#deps;
    const reportedAtMs = (id: string): number => this.#leading?.keeper.reports.get(id)?.atMs ?? -Infinity;
    this.#presence.observe(
      this.#members(),
      reportedAtMs,
      group.node.leader !== undefined,
      clock.monotonicMs(),
    );
  }

  /** Call when Raft has applied entries. */
  announce(): void {
    const before = this.#announced;
    this.#announced = [
      ...this.records,
      ...this.demoted,
      ...this.excluded,
      ...(this.awaitsQuorum ? [true] : []),
    ];
    if (before.length !== this.#announced.length || before.some((one, i) => one !== this.#announced[i]))
      this.#deps.onChange();
  }

  /** Whether the leader lets this node remove an in-sync follower. Never rejects. */
  async mayRemove(follower: string, reachesOthers: boolean): Promise<boolean> {
    const { group, member } = this.#deps;
    if (this.#report === undefined || !this.#settings.isDemotionOn) return true;
    if (!isLiving(member(follower)?.state ?? 'dead') && reachesOthers) return true;
    const request = { ...toWire(this.#report), removes: follower, reachesOthers };
    return (await this.#call(group.node.leader, request, deadlineMs.removal)).mayRemove;
  }

  /** Serves a report that `from` has sent or passed on. */
  async receive(request: HealthRequest, from: string): Promise<HealthResponse> {
    const { group, clock } = this.#deps;
    const { leader, state, applied } = group.node;
    const leading = this.#lead();
    if (leading === undefined) {
      const passesOn = from === request.node && request.removes === '' && leader !== this.#settings.nodeId;
      return this.#call(passesOn ? leader : undefined, request, deadlineMs.report);
    }
    const { node, loadMs, isStarved, lacksQuorum, removes: follower, reachesOthers } = request;
    const waits = request.waits.filter(({ kind }) => Object.hasOwn(slowMs, kind)) as readonly Wait[];
    const unreached = request.unreached.map(({ count, reachedBy }) => ({ count, reachedBy }));
    const owner = { node, waits, unreached, loadMs, isStarved, lacksQuorum, atMs: clock.monotonicMs() };
    const { reports } = leading.keeper;
    if (follower === '') leading.keeper.note(owner);
    const records = healthRecords(state);
    const demoted = excludedIn(records);
    const removal = { owner, follower, reports, reachesOthers, demoted };
    return create(HealthResponseSchema, {
      index: BigInt(applied.index),
      isDemoted: demotedIn(records).includes(node),
      mayRemove: follower !== '' && leading.removals.allows(removal, owner.atMs),
      starvedNodes: starvedCount(reports.values()),
    });
  }

  #send(report: HealthReport): void {
    const { group, clock } = this.#deps;
    const { leader, term } = group.node;
    const atMs = clock.monotonicMs();
    const needsRelay = leader === undefined || (this.#isUnanswered && !this.isShortOfCpu);
    const wasNotable = needsRelay || this.isDemoted || this.records.length > 0 || isAmiss(report);
    if (isAmiss(report)) this.#amissMs = atMs;
    const last = this.#sent;
    const usualIntervalMs = wasNotable || last.wasNotable ? 0 : reportIntervalMs.quiet;
    const intervalMs = this.isShortOfCpu && !needsRelay ? reportIntervalMs.shortOfCpu : usualIntervalMs;
    if (term === last.term && atMs - last.atMs < intervalMs) return;
    this.#sent = { atMs, term, wasNotable };
    this.#isUnanswered = true;
    for (const to of new Set([leader, ...(needsRelay ? [this.#nextRelay(), this.#nextRelay()] : [])]))
      void this.#call(to, toWire(report), deadlineMs.report).then((response) => {
        if (response.index === 0n) return;
        if (to === leader && this.#sent.atMs === atMs) this.#isUnanswered = false;
        this.#hear(response, report.lacksQuorum);
      });
  }

  #hear({ index, isDemoted, starvedNodes }: HealthResponse, wasFrozen: boolean): void {
    if (Number(index) < this.#heard.index && this.knowsQuorum) return;
    const knownMs = isDemoted || wasFrozen ? quorumKnownMs.confirmed : quorumKnownMs.atFirst;
    const nowMs = this.#deps.clock.monotonicMs();
    this.#heard = { index: Number(index), isDemoted, untilMs: nowMs + knownMs };
    this.#shortage = {
      nodes: starvedNodes,
      sinceMs: this.isShortOfCpu ? this.#shortage.sinceMs : nowMs,
      untilMs: starvedNodes > 0 ? nowMs + deadlineMs.report : nowMs,
    };
    this.announce();
  }

  /** Gossip is not consulted, because a sick node takes healthy ones for dead. */
  #nextRelay(): string | undefined {
    const others = this.#voters().filter((id) => id !== this.#settings.nodeId);
    return others[this.#relayTurn++ % others.length];
  }

  /** Resolves with an empty response if no leader was reached. */
  async #call(to: string | undefined, request: HealthRequest, withinMs: number): Promise<HealthResponse> {
    const { pool, member } = this.#deps;
    if (to === this.#settings.nodeId) return this.receive(request, to);
    const address = member(to ?? '')?.meta.advertiseAddress;
    const none = (): HealthResponse => create(HealthResponseSchema);
    return address === undefined
      ? none()
      : pool.call(address, 'health', request, { deadlineMs: withinMs }).catch(none);
  }

  #lead(): { readonly keeper: HealthKeeper; readonly removals: Removals } | undefined {
    const { leadsFully, term } = this.#deps.group.node;
    if (!leadsFully) this.#leading = undefined;
    else if (this.#leading?.term !== term) {
      const keeper = new HealthKeeper(this.#settings, this.#deps.clock.monotonicMs());
      this.#leading = { term, keeper, removals: new Removals() };
    }
    return this.#leading;
  }

  #decide(): void {
    const { group, clock, log, proposeAsLeader } = this.#deps;
    const { state } = group.node;
    const { table } = state;
    const keeper = this.#lead()?.keeper;
    if (keeper === undefined || table === undefined || this.#isProposing) return;
    const before = healthRecords(state);
    const members = this.isMeasured ? this.#members() : [];
    const records = keeper.tick({
      nowMs: clock.monotonicMs(),
      records: before,
      members,
      presence: this.#presence,
      table,
    });
    if (records === undefined) return;
    this.#isProposing = true;
    proposeAsLeader(putHealthRecords(records))
      .then(
        () =>
          logChanges(
            log,
            records.filter((record) => !before.includes(record)),
          ),
        (error: unknown) =>
          log.debug({ err: errorText(error) }, 'Failed to commit the health of the nodes; retrying'),
      )
      .finally(() => {
        this.#isProposing = false;
      });
  }

  #members(): Member[] {
    const { group, member } = this.#deps;
    const counted = group.node.state.members.filter(
      ({ status }) => status === 'active' || status === 'draining',
    );
    return counted.flatMap(({ id }) => member(id) ?? []);
  }

  #voters(): readonly string[] {
    return this.#deps.group.node.group?.voters ?? [];
  }
}

const isAmiss = ({ lacksQuorum, isStarved = false, unreached = [], loadMs, waits }: HealthReport): boolean =>
  lacksQuorum ||
  isStarved ||
  unreached.length > 0 ||
  isNotable('link', loadMs) ||
  waits.some(({ kind, latestMs }) => isNotable(kind, latestMs));

const toWire = (report: HealthReport): HealthRequest =>
  create(HealthRequestSchema, {
    ...report,
    waits: [...report.waits],
    unreached: (report.unreached ?? []).map(({ count, reachedBy }) => ({ count, reachedBy: [...reachedBy] })),
  });

function logChanges(log: Logger, records: readonly HealthRecord[]): void {
  for (const { node: member, state, symptom, peers, waitMs, usualMs, trial } of records) {
    const fields = { member, symptom, peers, waitMs, usualMs };
    if (symptom === 'egress' && state === 'recovered')
      log.info({ member }, 'Node no longer misses destinations that others reach');
    else if (symptom === 'egress')
      log.warn({ member, state }, 'Node cannot reach destinations that others reach');
    else if (state === 'recovered') log.info({ member }, 'Node no longer counts as slow');
    else if (trial === 'running')
      log.info({ member }, 'Demoted node seems healthy; catching up its replicas');
    else if (state === 'demoted') log.warn(fields, 'Demoted a slow node; the others take over its work');
    else log.warn({ ...fields, exemption: state }, 'Node is slow, but keeps its work');
  }
}
