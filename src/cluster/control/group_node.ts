/**
 * One node's part in the Raft group: bootstrap, Raft, the replicated state and, on the leader, maintenance of the
 * shard table. A pure state machine: events may be stepped at any time, but one batch of effects must be carried out
 * in order, with persists awaited, before the next is taken. Production and the simulator drive the same class.
 */
import { assert, type Random } from '../../lib/base/index.ts';
import type { NodeRole } from '../gossip/types.ts';
import { demotedIn, excludedIn, healthRecords, unfitToLead } from '../health/health_records.ts';
import { Bootstrap } from '../raft/bootstrap.ts';
import type {
  BootstrapEffect,
  BootstrapMessage,
  BootstrapPeer,
  BootstrapRecord,
  Group,
} from '../raft/bootstrap_types.ts';
import { generationOf } from '../raft/generation.ts';
import { frozenTicks, type RaftOptions, tickMs } from '../raft/options.ts';
import { RaftCore } from '../raft/raft_core.ts';
import { newRaftId, nodeOf } from '../raft/raft_id.ts';
import type {
  Config,
  Entry,
  RaftEffect,
  RaftMessage,
  ReadPoint,
  Role,
  Snapshot,
  StoredRaft,
} from '../raft/types.ts';
import { markedDisk } from '../storage/lost_disk.ts';
import { AnnouncedVersions, newestVersion, oldestVersion } from './cluster_version.ts';
import { decodeCommand, type EntrySpace, encodeCommand, entrySpaces } from './commands.ts';
import { type ControlChange, ControlState } from './control_state.ts';
import { DiskReports, lostDisk } from './disk_reports.ts';
import { LogGuard } from './log_guard.ts';
import { maintenanceKey } from './maintenance.ts';
import { isSameRelief, type PendingRelief, pendingReliefIn, setPendingRelief } from './pending_relief.ts';
import { Replacements } from './replacements.ts';
import { committedSettings, largestSetting } from './settings.ts';
import { sizeReportsIn } from './size_entries.ts';
import { TableKeeper } from './table_keeper.ts';
import { type LogPosition, Verifications } from './verifications.ts';
import { VoterKeeper } from './voter_keeper.ts';

export interface GroupSettings {
  readonly nodeId: string;
  readonly expect: number;
  readonly hasSeeds: boolean;
  /** Shards of the first table. */
  readonly shards: number;
  /** Replicas of each shard; 1 unless given. */
  readonly copies?: number | undefined;
  /** How long a lost replica is waited for before another takes its place. */
  readonly replaceAfterMs?: number | undefined;
  readonly raft: RaftOptions;
  /** Decodes a command. Simulated nodes in one process use it to share decoded commands. */
  readonly decode?: typeof decodeCommand;
}

/** Longer than a rolling restart takes, so that it moves no data. */
const defaultReplaceAfterMs = 5 * 60_000;

/** A living member as gossip shows it. */
export interface GroupPeer {
  readonly id: string;
  /** Identifies the node together with its disk. */
  readonly raftId: string;
  readonly groupId: string;
  readonly expect: number;
  /** Empty if no zone is configured. */
  readonly zone: string;
  readonly role: NodeRole;
  readonly protocolMax: number;
  readonly holdsVersion?: boolean;
  readonly isDiskFull?: boolean;
  readonly isStopping?: boolean;
  readonly lacksState?: boolean;
  readonly storedShards?: number;
  /** If two members have one address, the older is gone and gossip has not noticed yet. */
  readonly advertiseAddress: string;
  readonly startedAtMs: number;
}

export type GroupEvent =
  /** Whole milliseconds of a monotonic clock. */
  | { readonly kind: 'tick'; readonly nowMs: number }
  /** The first snapshot of a new generation. */
  | { readonly kind: 'recover'; readonly snapshot: Snapshot }
  /** `starting` maps each member that is replaying its WAL to the tick time at which that claim lapses. */
  | {
      readonly kind: 'peers';
      readonly peers: readonly GroupPeer[];
      readonly starting?: ReadonlyMap<string, number>;
    }
  | { readonly kind: 'raft'; readonly groupId: string; readonly message: RaftMessage }
  | { readonly kind: 'bootstrap'; readonly message: BootstrapMessage };

export type GroupEffect =
  | RaftEffect
  | { readonly kind: 'persistBirth'; readonly record: BootstrapRecord }
  | { readonly kind: 'sendBootstrap'; readonly message: BootstrapMessage }
  /**
   * That node lost its disk while it was the only voter, so this log does not show what it stored alone. Undefined
   * withdraws the finding. Must be on disk before the effects that follow.
   */
  | { readonly kind: 'soleVoterLost'; readonly nodeId: string | undefined }
  /** The current voters, by node ID. */
  | { readonly kind: 'voters'; readonly voters: readonly string[] }
  | Extract<BootstrapEffect, { kind: 'born' | 'conflict' }>;

export type { LogPosition };

/** The log is kept in memory, so it is also compacted once the commands since the snapshot are this large. */
const logBytesMax = 16 * 1024 * 1024;
/** Copying these can take longer than an election timeout, so a candidate that did so would never be elected. */
const largeSpaces: readonly EntrySpace[] = ['alert', 'rule', 'history', 'push', 'ruleGroup', 'dashboard'];
const votersEveryTicks = 10;
/** A resignation lapses after this many ticks. By then the node has stopped, or is not going to. */
const resignTicks = 50;
/** Two gossip reconnect rounds, in which a third node finds a restarted pair that does not know of it. */
const thirdNodeWaitTicks = 130;

/** Version 1 records had no Raft ID; a voter of that time is identified by its node ID. */
function raftIdOf(nodeId: string, bootstrap: BootstrapRecord | undefined): string | undefined {
  if (bootstrap === undefined || bootstrap.selfId !== '') return bootstrap?.selfId;
  return bootstrap.group?.voters.includes(nodeId) ? nodeId : undefined;
}

/**
 * The facts that a node needs from its log before it has a leader. An uncommitted version counts too, because
 * it is proposed only when every member understands it.
 */
function summaryOf(
  { snapshot, entries }: StoredRaft,
  decode: typeof decodeCommand,
): { version: number; hasTable: boolean } {
  const summary = { version: oldestVersion, hasTable: snapshot !== undefined };
  for (const { command } of entries) {
    const decoded = command.length > 0 ? decode(command) : undefined;
    if (decoded?.kind === 'raiseVersion') summary.version = Math.max(summary.version, decoded.version);
    if (decoded?.kind === 'setTable') summary.hasTable = true;
  }
  return summary;
}

export class GroupNode {
  readonly state: ControlState = new ControlState();
  /** This node's Raft ID, which identifies it together with its disk. */
  readonly selfId: string;
  readonly hadTableAtStart: boolean;
  readonly guard: LogGuard;
  readonly disks: DiskReports;
  readonly verifications: Verifications;
  /** Stretches Raft's timeouts, as long as gossip shows the leader alive. */
  timeoutFactor = 1;
  readonly #settings: GroupSettings;
  readonly #stored: StoredRaft;
  readonly #random: Random;
  readonly #bootstrap: Bootstrap;
  readonly #keeper: TableKeeper;
  readonly #voterKeeper: VoterKeeper;
  readonly #replacements = new Replacements();
  readonly #versions = new AnnouncedVersions();
  readonly #versionAtStart: number;
  #proposedVersion = 0;
  /** As this leader's log has it. Undefined until the leader has applied the entries of earlier terms. */
  #loggedRelief: PendingRelief | undefined;
  #raft: RaftCore | undefined;
  #peers: readonly GroupPeer[] = [];
  #starting: ReadonlyMap<string, number> | undefined;
  #nowMs = 0;
  #bootstrapPeers: readonly BootstrapPeer[] = [];
  #learners = '';
  #config: Config | undefined;
  #ticks = 0;
  #bootstrapEffects: BootstrapEffect[] = [];
  readonly #effects: GroupEffect[] = [];
  #applied: LogPosition = { index: 0, term: 0 };
  #copiesReadAt: LogPosition | undefined;
  #hasNewSizes = false;
  #bytesSinceSnapshot = 0;
  #leaderlessTicks = 0;
  /** Nodes that asked to give up their vote: until which tick, and for which process start. */
  readonly #resigning = new Map<string, { untilTick: number; startedAtMs: number | undefined }>();

  constructor(
    settings: GroupSettings,
    stored: { bootstrap: BootstrapRecord | undefined; raft: StoredRaft },
    random: Random,
  ) {
    this.#settings = settings;
    this.#stored = stored.raft;
    this.#random = random;
    this.disks = new DiskReports(settings.nodeId);
    const { version, hasTable } = summaryOf(stored.raft, settings.decode ?? decodeCommand);
    this.#versionAtStart = version;
    this.hadTableAtStart = hasTable;
    this.selfId = raftIdOf(settings.nodeId, stored.bootstrap) ?? newRaftId(settings.nodeId, random);
    const { snapshot, entries } = stored.raft;
    const { index = 0, term = 0 } = entries.at(-1) ?? {
      index: snapshot?.lastIndex,
      term: snapshot?.lastTerm,
    };
    this.guard = new LogGuard(this.selfId, index);
    this.verifications = new Verifications(settings.nodeId, { index, term });
    this.#bootstrap = new Bootstrap({ ...settings, selfId: this.selfId }, stored.bootstrap, random);
    if (stored.bootstrap?.selfId !== this.selfId) {
      this.#bootstrapEffects.push({ kind: 'persist', record: this.#bootstrap.record });
    }
    const replaceTicks = (settings.replaceAfterMs ?? defaultReplaceAfterMs) / tickMs;
    this.#keeper = new TableKeeper(
      { shards: settings.shards, copies: settings.copies ?? 1, replaceTicks },
      {
        isStarting: (id) => (this.#starting?.get(id) ?? 0) > this.#nowMs,
        isUnderMaintenance: (id) => this.state.get('feature', maintenanceKey(id)) !== undefined,
        formerOf: (shard, replica) => this.#replacements.formerOf(shard, replica),
      },
    );
    this.#voterKeeper = new VoterKeeper(replaceTicks);
    if (this.#bootstrap.group !== undefined) this.#startRaft(this.#bootstrap.group);
  }

  /** Keeps this node from bootstrapping a group, although it has no seeds. */
  awaitExistingGroup(): void {
    this.#bootstrap.isCalled = true;
  }

  /** The ticks that may be skipped and made up for later. */
  get quietTicks(): number {
    return this.#keeper.isComputing ? 1 : (this.#raft?.quietTicks ?? 1);
  }

  get groupId(): string | undefined {
    return this.#bootstrap.group?.groupId;
  }
  /** The group and its current voters by node ID, as far as this node knows. */
  get group(): Group | undefined {
    const { groupId } = this;
    return groupId === undefined ? undefined : { groupId, voters: (this.#raft?.voters ?? []).map(nodeOf) };
  }
  /** Whether this node's new disk has been reported to the group, or is as old as the group. */
  get hasToldOfDisk(): boolean {
    return this.disks.hasToldOfDisk || (this.#bootstrap.group?.voters.length ?? 0) > 0;
  }
  /** The cluster version. After a restart it is known from the log, without a leader. */
  get version(): number {
    return Math.max(this.#versionAtStart, this.state.version);
  }
  /** Grows when the log is replaced by that of a recovered group. */
  get generation(): number {
    return generationOf(this.#raft?.log.lastTerm ?? 0);
  }
  get isVoter(): boolean {
    return this.#raft?.voters.includes(this.selfId) === true;
  }
  get leader(): string | undefined {
    const leader = this.#raft?.leader;
    return leader === undefined ? undefined : nodeOf(leader);
  }
  get term(): number {
    return this.#raft?.term ?? 0;
  }
  get role(): Role {
    return this.#raft?.role ?? 'follower';
  }
  get applied(): LogPosition {
    return this.#applied;
  }
  /** Exposed for the simulator's checkers. */
  get raft(): RaftCore | undefined {
    return this.#raft;
  }

  /** Whether there has been no leader for longer than an election takes, which means that there is no quorum. */
  get lacksQuorum(): boolean {
    return this.#leaderlessTicks >= frozenTicks;
  }

  /** Whether this node leads and has applied all that its predecessors committed. */
  get leadsFully(): boolean {
    return this.role === 'leader' && this.#applied.term === this.term;
  }

  /** Whether no other node can lead now, at `nowMs` of the clock of the ticks. */
  isLeaseValid(nowMs: number): boolean {
    return this.leadsFully && nowMs < (this.#raft?.leaseEndMs ?? 0);
  }

  /** What a linearizable read has to wait for; undefined unless this node leads. */
  get readPoint(): ReadPoint | undefined {
    return this.leadsFully ? this.#raft?.readPoint : undefined;
  }

  /** Whether this node was still the leader when the read point was taken; undefined until that is known. */
  confirms({ term, afterMs }: ReadPoint): boolean | undefined {
    if (!this.leadsFully || term !== this.term) return false;
    return (this.#raft?.heardMs ?? 0) > afterMs ? true : undefined;
  }

  /** Hands leadership to a node that votes; false when this node does not lead or the other does not vote. */
  transfer(nodeId: string): boolean {
    const to = this.#raft?.voters.find((id) => nodeOf(id) === nodeId);
    return to !== undefined && this.#raft?.transfer(to) === true;
  }

  /**
   * Whether the state is at least as new as this node's start. A restarted node first replays older entries.
   */
  get isCurrent(): boolean {
    const index = this.#raft?.caughtUpIndex;
    return index !== undefined && this.#applied.index >= index;
  }

  /** Whether the state is current, and a leader keeps it so. */
  get isLed(): boolean {
    return this.isCurrent && this.leader !== undefined;
  }

  get hasAppliedLog(): boolean {
    return this.#applied.index === this.#raft?.log.lastIndex;
  }

  /** The state that results if the whole log is committed. The `omitted` spaces may be incomplete in it. */
  loggedState(omitted: readonly EntrySpace[] = []): ControlState {
    const state = new ControlState();
    if (this.#raft === undefined) return state;
    const { log } = this.#raft;
    const startsFromApplied = omitted.length > 0 && this.#applied.index >= log.snapshotIndex;
    const snapshot = startsFromApplied ? this.state.snapshot(omitted) : log.snapshot?.state;
    const index = startsFromApplied ? this.#applied.index : log.snapshotIndex;
    if (snapshot !== undefined) state.restore(snapshot);
    for (const { command } of log.slice(index + 1, log.lastIndex, Infinity, Infinity))
      if (command.length > 0) state.apply(decodeCommand(command));
    return state;
  }

  step(event: GroupEvent): void {
    switch (event.kind) {
      case 'tick':
        this.#tick(event.nowMs);
        break;
      case 'recover':
        this.#raft?.recover(event.snapshot);
        break;
      case 'peers':
        this.#starting = event.starting;
        this.#setPeers(event.peers);
        break;
      case 'raft':
        // Messages for this node's previous Raft ID are dropped.
        if (event.groupId === this.groupId && event.message.to === this.selfId) {
          if (!this.guard.admits(event.message, this.#raft?.voters ?? [])) break;
          this.#raft?.step({ kind: 'message', message: event.message });
        }
        break;
      case 'bootstrap':
        this.#bootstrapEffects.push(...this.#bootstrap.step({ kind: 'message', message: event.message }));
        break;
    }
  }

  /** Appends an encoded command; undefined when this node does not lead, or too much is waiting. */
  propose(command: Uint8Array): LogPosition | undefined {
    return this.leadsFully ? this.#raft?.propose(command) : undefined;
  }

  /** The pending effects, in order. Call again only after all of them have been carried out. */
  takeEffects(): GroupEffect[] {
    const effects = this.#effects.splice(0);
    for (const effect of this.#bootstrapEffects) {
      if (effect.kind === 'persist') effects.push({ kind: 'persistBirth', record: effect.record });
      else if (effect.kind === 'send') effects.push({ kind: 'sendBootstrap', message: effect.message });
      else effects.push(effect);
      if (effect.kind === 'born') this.#startRaft(effect.group);
    }
    this.#bootstrapEffects = [];
    let logged: ControlState | undefined;
    for (const effect of this.#raft?.takeEffects() ?? []) {
      if (effect.kind === 'send') {
        const message = this.guard.outgoing(effect.message, () => (logged ??= this.loggedState(largeSpaces)));
        if (message !== undefined) effects.push({ ...effect, message });
      } else if (effect.kind === 'leader') {
        this.#keeper.reset();
        this.#loggedRelief = undefined;
        this.#proposedVersion = 0;
        effects.push({ ...effect, leader: this.leader });
      } else effects.push(effect);
    }
    const config = this.#raft?.log.config;
    if (config !== this.#config) effects.push({ kind: 'voters', voters: this.group?.voters ?? [] });
    this.#config = config;
    return effects;
  }

  /** Carries out a `restore` or `apply` effect, and returns the parts of the state that changed. */
  apply(effect: Extract<GroupEffect, { kind: 'restore' | 'apply' }>): ReadonlySet<ControlChange> {
    const changes = new Set<ControlChange>();
    if (effect.kind === 'restore') {
      const { snapshot } = effect;
      this.#replayBefore(snapshot);
      const disks = this.state.members.map(({ id }) => markedDisk(this.state, id));
      this.state.restore(snapshot.state);
      this.#applied = { index: snapshot.lastIndex, term: snapshot.lastTerm };
      const emptied = disks.filter((disk) => disk !== markedDisk(this.state, nodeOf(disk))).map(nodeOf);
      this.verifications.applied(this.#applied, this.state.table, emptied, true);
      this.#hasNewSizes = true;
      this.disks.knownFrom = snapshot.lastIndex;
      this.#replacements.observe(this.state.table);
      this.#noteIfCurrent();
      // Deletions come first, because the table makes other nodes read from this one.
      for (const change of ['deletion', 'table', 'members', ...entrySpaces] as const) changes.add(change);
      return changes;
    }
    for (const entry of effect.entries) this.#applyEntry(entry, changes);
    if (changes.has('size')) this.#hasNewSizes = true;
    if (changes.has('feature')) this.#tellKeeper(this.#aliveInGroup());
    this.#noteIfCurrent();
    const { index } = this.#applied;
    if (
      this.#raft !== undefined &&
      (index - this.#raft.log.snapshotIndex > this.#settings.raft.logEntriesMax ||
        (this.#bytesSinceSnapshot > logBytesMax && index > this.#raft.log.snapshotIndex))
    ) {
      this.#bytesSinceSnapshot = 0;
      this.#raft.step({ kind: 'compact', index, state: this.state.snapshot() });
    }
    return changes;
  }

  /** The log from the disk shows with whom this node was in sync, even if a snapshot is about to replace it. */
  #replayBefore({ lastIndex }: Snapshot): void {
    if (this.verifications.hasCaughtUp) return;
    for (const entry of this.#stored.entries) {
      if (entry.index <= this.#applied.index || entry.index > lastIndex || entry.command.length === 0)
        continue;
      this.state.apply(decodeCommand(entry.command));
      this.verifications.applied(entry, this.state.table, []);
    }
  }

  #noteIfCurrent(): void {
    if (!this.isCurrent) return;
    this.guard.caughtUp(this.state);
    this.verifications.caughtUp();
  }

  #applyEntry({ index, term, command }: Entry, changes: Set<ControlChange>): void {
    assert(index === this.#applied.index + 1, `entry ${index} is applied after ${this.#applied.index}`);
    this.#applied = { index, term };
    this.#bytesSinceSnapshot += command.length;
    if (command.length === 0) return;
    const whole = (this.#settings.decode ?? decodeCommand)(command);
    const decoded = whole.kind === 'recordLoss' && this.state.admits(whole) ? whole.change : whole;
    const before = this.state.table;
    const lost = lostDisk(decoded, before);
    if (lost !== undefined) this.#replacements.forget(lost);
    for (const change of this.state.apply(whole)) changes.add(change);
    this.verifications.applied(this.#applied, this.state.table, lost === undefined ? [] : [lost]);
    this.disks.observe(decoded, { index, isNews: this.#isNews(index), before, after: this.state.table });
    this.#replacements.observe(this.state.table, decoded.kind === 'setTable' ? decoded.members : undefined);
    // A transfer from an older term was meant for another leader.
    if (decoded.kind === 'transfer' && term === this.term) this.transfer(decoded.nodeId);
    if (decoded.kind === 'resign' && this.#isNews(index)) {
      const startedAtMs = this.#startOf(decoded.nodeId);
      this.#resigning.set(decoded.nodeId, { untilTick: this.#ticks + resignTicks, startedAtMs });
    }
  }

  /** Whether an entry was committed after this node, since its start, had caught up. */
  #isNews(index: number): boolean {
    return index > (this.#raft?.caughtUpIndex ?? Number.POSITIVE_INFINITY);
  }

  #startOf(nodeId: string): number | undefined {
    return this.#peers.find(({ id }) => id === nodeId)?.startedAtMs;
  }

  #startRaft(group: Group): void {
    const settings = { selfId: this.selfId, voters: group.voters, options: this.#settings.raft };
    this.#raft = new RaftCore(settings, this.#stored, this.#random);
    // The new Raft core has not been told the learners yet.
    this.#learners = '';
    this.#updatePeers();
  }

  #tick(nowMs: number): void {
    this.#nowMs = nowMs;
    this.#bootstrapEffects.push(...this.#bootstrap.step({ kind: 'tick', peers: this.#bootstrapPeers }));
    if (this.#raft === undefined) return;
    const { leader } = this.#raft;
    this.#raft.timeoutFactor = this.#peers.some(({ raftId }) => raftId === leader) ? this.timeoutFactor : 1;
    this.#raft.step({ kind: 'tick', nowMs });
    this.#ticks++;
    this.#forgetResigned();
    const isTurn = this.#ticks % votersEveryTicks === 0;
    if (isTurn && this.leader === undefined) this.#findHeir(this.#raft);
    if (isTurn) this.#observePeers(this.#raft);
    if ((isTurn || this.#resigning.size > 0) && this.leadsFully) this.#keepVoters(this.#raft);
    this.#leaderlessTicks = this.leader === undefined ? this.#leaderlessTicks + 1 : 0;
    if (!this.leadsFully) return;
    const voters = this.group?.voters ?? [];
    // First, so that a new cluster has its version before its first table.
    if (this.state.version < newestVersion) this.#raiseVersion(voters);
    if (this.#copiesReadAt !== this.#applied) {
      this.#copiesReadAt = this.#applied;
      const settings = committedSettings(this.state.members, (key) => this.state.get('feature', key));
      this.#keeper.setCopies(largestSetting(settings.values(), 'copies'));
    }
    if (this.#hasNewSizes) this.#keeper.setReports(sizeReportsIn(this.state.entries('size')));
    this.#hasNewSizes = false;
    this.#keeper.isShortOfCpu = this.timeoutFactor > 1;
    if (this.#loggedRelief === undefined) {
      this.#loggedRelief = pendingReliefIn(this.state);
      this.#keeper.reset(this.#loggedRelief);
    }
    const command = this.#keeper.tick(this.state, voters);
    // This entry comes first, so that no leader finds the table without the relief that it calls for.
    const relief = this.#keeper.pendingRelief;
    if (!isSameRelief(relief, this.#loggedRelief) && this.propose(encodeCommand(setPendingRelief(relief))))
      this.#loggedRelief = relief;
    if (command !== undefined) this.propose(encodeCommand(command));
  }

  #observePeers(raft: RaftCore): void {
    const alive = this.#aliveInGroup();
    this.#voterKeeper.observe(votersEveryTicks, raft.voters, alive);
    raft.isReluctant = unfitToLead(healthRecords(this.state)).includes(this.#settings.nodeId);
    this.#tellKeeper(alive);
  }

  /** A member that is treated like a stopping one gives up its ownerships, and stays in sync. */
  #tellKeeper(alive: readonly GroupPeer[]): void {
    const records = healthRecords(this.state);
    const [demoted, excluded] = [demotedIn(records), excludedIn(records)];
    this.#keeper.setAlive(
      alive.map((peer) => {
        if (excluded.includes(peer.id)) return { ...peer, isDemoted: true };
        return demoted.includes(peer.id) ? { ...peer, isStopping: true } : peer;
      }),
    );
  }

  #raiseVersion(voters: readonly string[]): void {
    const version = Math.max(this.version, this.#versions.common(this.state.members, voters));
    if (version <= Math.max(this.state.version, this.#proposedVersion)) return;
    if (this.propose(encodeCommand({ kind: 'raiseVersion', version }))) this.#proposedVersion = version;
  }

  /** In a group of two voters, the other may return with an empty disk and a new Raft ID, so that its old ID never votes again. */
  #findHeir(raft: RaftCore): void {
    const { voters } = raft.log.config;
    const [other, ...more] = voters.filter((id) => id !== this.selfId);
    if (other === undefined || more.length > 0) return;
    const alive = this.#aliveInGroup();
    const { nodeId } = this.#settings;
    const isThird = ({ id }: { id: string }): boolean => id !== nodeOf(other) && id !== nodeId;
    const votes = voters.includes(this.selfId);
    // The sole voter may have admitted a third node that this log does not show, so gossip gets time to reveal it.
    if (!votes && (this.#leaderlessTicks < thirdNodeWaitTicks || alive.some(isThird))) {
      if (raft.inherit(other, undefined)) this.#effects.push({ kind: 'soleVoterLost', nodeId: undefined });
      return;
    }
    const heir = alive.find(({ id, raftId }) => id === nodeOf(other) && raftId !== other);
    if (heir === undefined || raft.voters.includes(heir.raftId)) return;
    const members = this.loggedState().members.filter(({ status }) => status !== 'forgotten');
    // A third node may have become a voter and committed entries that are not in this log.
    if (members.some(isThird)) return;
    if (!votes && !members.some(({ id }) => id === nodeId)) return;
    if (raft.inherit(other, heir.raftId) && !votes)
      this.#effects.push({ kind: 'soleVoterLost', nodeId: heir.id });
  }

  #keepVoters(raft: RaftCore): void {
    // Only committed members become voters, so that every earlier voter's log lists them. `#findHeir` relies
    // on that.
    const members = new Set(this.state.members.map(({ id }) => id));
    const alive = this.#aliveInGroup().filter(
      ({ id, raftId }) => members.has(id) || raft.voters.includes(raftId),
    );
    const leaving = new Set(
      this.state.members.filter(({ status }) => status !== 'active').map(({ id }) => id),
    );
    // With three or more voters the others keep a quorum, so a stopping node keeps its vote.
    if (raft.voters.length <= 2) for (const id of this.#resigning.keys()) leaving.add(id);
    const staying = alive.filter(({ id }) => !leaving.has(id));
    const unfit = unfitToLead(healthRecords(this.state));
    const hasCaughtUp = (raftId: string): boolean => raft.hasCaughtUp(raftId);
    // A witness leads only when no other node can, and a departing or sick node transfers leadership first.
    const able = staying.filter(({ raftId, role }) => role === 'node' && raft.voters.includes(raftId));
    const fit = able.filter(({ id }) => !unfit.includes(id));
    const heirs = fit.length > 0 ? fit : able;
    if (!heirs.some(({ id }) => id === this.#settings.nodeId)) {
      const heir = heirs.find(({ raftId }) => hasCaughtUp(raftId));
      if (heir !== undefined && raft.transfer(heir.raftId)) return;
    }
    const voters = this.#voterKeeper.next({
      selfId: this.selfId,
      voters: raft.voters,
      alive: alive.filter(({ id }) => !leaving.has(id) || id === this.#settings.nodeId),
      isLost: (raftId) =>
        leaving.has(nodeOf(raftId)) ||
        alive.some((peer) => peer.id === nodeOf(raftId) && peer.raftId !== raftId),
      hasCaughtUp,
    });
    if (voters !== undefined) raft.changeVoters(voters);
  }

  #forgetResigned(): void {
    for (const [id, { untilTick, startedAtMs }] of this.#resigning) {
      const isBack = (this.#startOf(id) ?? startedAtMs) !== startedAtMs;
      if (isBack || this.#ticks >= untilTick) this.#resigning.delete(id);
    }
  }

  /** Sorted by ID. Includes this node, which may not have announced its group in gossip yet. */
  #aliveInGroup(): readonly GroupPeer[] {
    const newest = new Map<string, number>();
    for (const { advertiseAddress: address, startedAtMs } of this.#peers) {
      newest.set(address, Math.max(startedAtMs, newest.get(address) ?? 0));
    }
    return this.#peers
      .filter((peer) => peer.groupId === this.groupId || peer.id === this.#settings.nodeId)
      .filter((peer) => newest.get(peer.advertiseAddress) === peer.startedAtMs)
      .sort((a, b) => (a.id < b.id ? -1 : 1));
  }

  #setPeers(peers: readonly GroupPeer[]): void {
    this.#peers = peers;
    this.#versions.observe(peers, this.state.members);
    this.#bootstrapPeers = peers.map(({ raftId, groupId, expect }) => ({ id: raftId, groupId, expect }));
    this.#updatePeers();
  }

  #updatePeers(): void {
    const alive = this.#aliveInGroup();
    this.#tellKeeper(alive);
    const learners = alive.map(({ raftId }) => raftId);
    const text = learners.join(' ');
    if (text === this.#learners) return;
    this.#learners = text;
    this.#raft?.step({ kind: 'learners', ids: learners });
  }
}
