/**
 * Bootstraps a Raft group, once. A node without seeds forms a group alone. Otherwise, among at least `expect` members
 * that see each other and have no group, the one with the smallest ID coordinates a two-phase commit of exactly that
 * many. Each participant durably promises itself to one proposal only. The coordinator commits last, durably, which
 * creates the group, and then sends the outcome: participants join, or are released if the coordinator gave up before
 * committing. Two bootstraps with overlapping participants cannot both complete, so `expect` must exceed half of the
 * nodes that will ever start without a group. A participant never gives up by itself: it queries the coordinator
 * until it knows the outcome. A node that finds a group through gossip joins it as a learner. The bootstrap's ID
 * becomes the group's ID.
 */
import type { Random } from '../../lib/base/index.ts';
import type {
  BootstrapBody,
  BootstrapEffect,
  BootstrapEvent,
  BootstrapMessage,
  BootstrapPeer,
  BootstrapProposal,
  BootstrapRecord,
  Group,
} from './bootstrap_types.ts';
import { nodeOf } from './raft_id.ts';

const votersMax = 5;
/** Ticks between repetitions of a proposal or a query. */
const retryTicks = 5;
/** A coordinator gives up after this many ticks and starts again later. */
const attemptTicks = 50;
const backoffTicksMax = 30;

export interface BootstrapSettings {
  /** The raft id: see raft_id.ts. */
  readonly selfId: string;
  /** How many nodes form the group; 0 or 1 with seeds means to wait for an existing one. */
  readonly expect: number;
  readonly hasSeeds: boolean;
}

interface Attempt {
  readonly proposal: BootstrapProposal;
  readonly promised: Set<string>;
  ticks: number;
}

export class Bootstrap {
  /** A member of some group has called this node, which counts as having seeds. */
  isCalled = false;
  readonly #settings: BootstrapSettings;
  readonly #random: Random;
  #record: BootstrapRecord;
  #attempt: Attempt | undefined;
  #waitTicks = 0;
  #conflictTold = '';
  /** The peers whose groups were last compared with this node's. */
  #comparedWith: readonly BootstrapPeer[] | undefined;
  #effects: BootstrapEffect[] = [];

  constructor(settings: BootstrapSettings, record: BootstrapRecord | undefined, random: Random) {
    this.#settings = settings;
    this.#random = random;
    this.#record = { group: undefined, promise: undefined, ...record, selfId: settings.selfId };
  }

  get record(): BootstrapRecord {
    return this.#record;
  }

  get group(): Group | undefined {
    return this.#record.group;
  }

  /** Takes one event; the effects are to be carried out in order. */
  step(event: BootstrapEvent): BootstrapEffect[] {
    this.#effects = [];
    if (event.kind === 'message') this.#receive(event.message);
    else this.#tick(event.peers);
    return this.#effects;
  }

  // ---- time

  #tick(peers: readonly BootstrapPeer[]): void {
    const hasGroup = this.#record.group !== undefined;
    if (hasGroup && peers === this.#comparedWith) return;
    this.#comparedWith = hasGroup ? peers : undefined;
    const groupIds = [...new Set(peers.map(({ groupId }) => groupId).filter((id) => id !== ''))].sort();
    this.#tellConflict(groupIds);
    if (hasGroup) return;
    if (this.#record.promise !== undefined) this.#pursuePromise(this.#record.promise, groupIds);
    else if (this.#attempt !== undefined) this.#pursueAttempt(this.#attempt, groupIds);
    else this.#seek(peers, groupIds);
  }

  #tellConflict(groupIds: readonly string[]): void {
    const own = this.#record.group?.groupId;
    const all = own === undefined || groupIds.includes(own) ? groupIds : [own, ...groupIds].sort();
    const text = all.join(' ');
    if (all.length < 2 || text === this.#conflictTold) return;
    this.#conflictTold = text;
    this.#effects.push({ kind: 'conflict', groupIds: all });
  }

  #seek(peers: readonly BootstrapPeer[], groupIds: readonly string[]): void {
    const { selfId, expect, hasSeeds } = this.#settings;
    if (!hasSeeds && !this.isCalled && expect <= 1) {
      this.#join({ groupId: this.#newId(), voters: [selfId] });
      return;
    }
    const [groupId, ...others] = groupIds;
    if (groupId !== undefined) {
      // With two in sight an operator has to decide; joining either would be a guess.
      if (others.length === 0) this.#join({ groupId, voters: [] });
      return;
    }
    if (this.#waitTicks > 0) this.#waitTicks--;
    else if (expect > 1) this.#propose(peers);
  }

  #propose(peers: readonly BootstrapPeer[]): void {
    const { selfId, expect } = this.#settings;
    const ids = new Set([selfId, ...peers.map(({ id }) => id)]);
    const participants = [...ids].sort().slice(0, expect);
    if (participants.length < expect || participants[0] !== selfId) return;
    const proposal: BootstrapProposal = {
      bootstrapId: this.#newId(),
      coordinator: selfId,
      participants,
      voters: participants.slice(0, votersMax),
    };
    this.#attempt = { proposal, promised: new Set([selfId]), ticks: 0 };
    this.#sendProposals(this.#attempt);
  }

  #pursueAttempt(attempt: Attempt, groupIds: readonly string[]): void {
    attempt.ticks++;
    if (groupIds.length > 0 || attempt.ticks >= attemptTicks) this.#giveUp(attempt);
    else if (attempt.ticks % retryTicks === 0) this.#sendProposals(attempt);
  }

  #sendProposals({ proposal, promised }: Attempt): void {
    for (const id of proposal.participants)
      if (!promised.has(id)) this.#send(id, { kind: 'proposal', proposal });
  }

  /** Safe at any time before the coordinator's own commit, which alone creates the group. */
  #giveUp({ proposal }: Attempt): void {
    this.#attempt = undefined;
    this.#waitTicks = this.#random.below(backoffTicksMax);
    this.#tellOutcome(proposal, false);
  }

  #pursuePromise(promise: BootstrapProposal, groupIds: readonly string[]): void {
    if (groupIds.includes(promise.bootstrapId)) {
      this.#fulfil(promise);
      return;
    }
    this.#waitTicks++;
    if (this.#waitTicks % retryTicks === 0) {
      this.#send(promise.coordinator, { kind: 'query', bootstrapId: promise.bootstrapId });
    }
  }

  // ---- messages

  #receive({ from, body }: BootstrapMessage): void {
    switch (body.kind) {
      case 'proposal':
        this.#onProposal(from, body.proposal);
        break;
      case 'promise':
        this.#onPromise(from, body);
        break;
      case 'query':
        this.#onQuery(from, body.bootstrapId);
        break;
      case 'outcome':
        this.#onOutcome(from, body.bootstrapId, body.committed);
        break;
    }
  }

  #onProposal(from: string, proposal: BootstrapProposal): void {
    const { group, promise } = this.#record;
    const { selfId, hasSeeds, expect } = this.#settings;
    if (from !== proposal.coordinator || !proposal.participants.includes(selfId)) return;
    // Two coordinators that see each other only now: the smaller id goes on.
    if (this.#attempt !== undefined && from < selfId) this.#giveUp(this.#attempt);
    const free = group === undefined && promise === undefined && this.#attempt === undefined;
    if (free && (hasSeeds || expect > 1)) this.#save({ promise: proposal });
    const promised = this.#record.promise?.bootstrapId === proposal.bootstrapId;
    this.#send(from, {
      kind: 'promise',
      bootstrapId: proposal.bootstrapId,
      promised,
      groupId: group?.groupId ?? '',
    });
  }

  #onPromise(from: string, body: Extract<BootstrapBody, { kind: 'promise' }>): void {
    const attempt = this.#attempt;
    if (attempt === undefined || attempt.proposal.bootstrapId !== body.bootstrapId) return;
    if (!attempt.proposal.participants.includes(from)) return;
    if (!body.promised) {
      this.#giveUp(attempt);
      return;
    }
    attempt.promised.add(from);
    if (attempt.promised.size < attempt.proposal.participants.length) return;
    this.#attempt = undefined;
    this.#fulfil(attempt.proposal);
    this.#tellOutcome(attempt.proposal, true);
  }

  /** Only the coordinator can say that a bootstrap was abandoned. */
  #onQuery(from: string, bootstrapId: string): void {
    if (this.#attempt?.proposal.bootstrapId === bootstrapId) return;
    this.#send(from, {
      kind: 'outcome',
      bootstrapId,
      committed: this.#record.group?.groupId === bootstrapId,
    });
  }

  #onOutcome(from: string, bootstrapId: string, committed: boolean): void {
    const { promise, group } = this.#record;
    if (group !== undefined || promise?.bootstrapId !== bootstrapId) return;
    // A coordinator that lost its disk before committing never will commit, so its node responds in its place.
    if (nodeOf(promise.coordinator) !== nodeOf(from)) return;
    if (committed) {
      this.#fulfil(promise);
      return;
    }
    this.#waitTicks = 0;
    this.#save({ promise: undefined });
  }

  // ---- ends

  #fulfil({ bootstrapId, voters }: BootstrapProposal): void {
    this.#join({ groupId: bootstrapId, voters });
  }

  #join(group: Group): void {
    this.#save({ group, promise: undefined });
    this.#effects.push({ kind: 'born', group });
  }

  #save(changes: Partial<BootstrapRecord>): void {
    this.#record = { ...this.#record, ...changes };
    this.#effects.push({ kind: 'persist', record: this.#record });
  }

  #tellOutcome({ bootstrapId, participants }: BootstrapProposal, committed: boolean): void {
    for (const id of participants) {
      if (id !== this.#settings.selfId) this.#send(id, { kind: 'outcome', bootstrapId, committed });
    }
  }

  #send(to: string, body: BootstrapBody): void {
    this.#effects.push({ kind: 'send', message: { from: this.#settings.selfId, to, body } });
  }

  #newId(): string {
    const word = (): string => this.#random.below(0x1_0000_0000).toString(16).padStart(8, '0');
    return `${word()}${word()}`;
  }
}
