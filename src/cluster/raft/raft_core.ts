/**
 * The Raft group's consensus: Raft (Ongaro 2014) with pre-vote and check-quorum (section 9.6, 6.2), changes of
 * the voters one at a time (4.1), non-voting learners, leadership transfer (3.10) and leases (6.4.1), in the shape of etcd's core: events go in, effects come out, and what must be durable
 * precedes what is sent. Timeouts count ticks, not time. Roles change in become* alone.
 */
import { assert, type Random } from '../../lib/base/index.ts';
import { generationOf } from './generation.ts';
import { assertRaftOptions, leaseMs, tickMs } from './options.ts';
import { freshProgress, isQuorumActive, type Progress, quorumOf, reachedByQuorum } from './progress.ts';
import { RaftLog } from './raft_log.ts';
import type {
  BodyOf,
  Entry,
  HardState,
  RaftBody,
  RaftEffect,
  RaftEvent,
  RaftMessage,
  RaftSettings,
  ReadPoint,
  Role,
  Snapshot,
  StoredRaft,
} from './types.ts';

export class RaftCore {
  /** This node campaigns only after the others have had their chance. */
  isReluctant = false;
  /** A follower waits this many times as long for its leader, and a leader for its quorum. Leases and votes stay as they are. */
  timeoutFactor = 1;
  readonly #settings: RaftSettings;
  readonly #random: Random;
  readonly #log: RaftLog;
  #term: number;
  #vote: string;
  #role: Role = 'follower';
  #leader: string | undefined;
  #commitIndex: number;
  #appliedIndex: number;
  #elapsedTicks = 0;
  #heartbeatMs = 0;
  #timeoutTicks = 0;
  #votes = new Map<string, boolean>();
  #learners: readonly string[] = [];
  readonly #progress = new Map<string, Progress>();
  #stored: HardState;
  #toldLeader: string | undefined;
  #toldTerm = 0;
  #messages: RaftMessage[] = [];
  #restore: Snapshot | undefined;
  /** The commit index at which this node, since its start, first had all that its leader knew to be committed. */
  #caughtUpIndex: number | undefined;
  #caughtUpNow = false;
  #nowMs = 0;
  /** For this long after a restart, a node honours the lease that it may have granted before. */
  #promiseTicks: number;
  /** The target of a leadership transfer in progress. */
  #transfer: { readonly to: string; ticks: number } | undefined;
  /** The planned voters, which take effect once a quorum of them has acknowledged a message sent after that time. */
  #change: { readonly voters: readonly string[]; readonly afterMs: number } | undefined;
  #heir: string | undefined;
  /** A voter was told to campaign despite this leader, and that message may arrive at any time. */
  #leaseIsVoid = false;

  constructor(settings: RaftSettings, stored: StoredRaft, random: Random) {
    assertRaftOptions(settings.options);
    this.#settings = settings;
    this.#random = random;
    this.#log = new RaftLog(stored, settings.voters);
    this.#term = stored.hardState.term;
    this.#vote = stored.hardState.vote;
    this.#stored = stored.hardState;
    this.#commitIndex = this.#log.snapshotIndex;
    this.#appliedIndex = this.#log.snapshotIndex;
    this.#restore = stored.snapshot;
    this.#promiseTicks = stored.hardState.term > 0 ? settings.options.electionTicks : 0;
    this.#resetTimeout();
  }

  get term(): number {
    return this.#term;
  }
  get role(): Role {
    return this.#role;
  }
  get leader(): string | undefined {
    return this.#leader;
  }
  get commitIndex(): number {
    return this.#commitIndex;
  }
  /** Undefined as long as others may have committed what this node has not heard of since its start. */
  get caughtUpIndex(): number | undefined {
    return this.#caughtUpIndex;
  }
  get log(): RaftLog {
    return this.#log;
  }
  get voters(): readonly string[] {
    return this.#heir === undefined ? this.#log.config.voters : [this.#settings.selfId, this.#heir];
  }
  /** The latest time at which no other node can have led: a quorum acknowledged a message sent then. */
  get heardMs(): number {
    return this.#role === 'leader' ? this.#ofQuorum(Infinity, ({ heardMs }) => heardMs) : 0;
  }
  /** The commit index, term and time for a read that begins now (section 6.4). */
  get readPoint(): ReadPoint {
    return { index: this.#commitIndex, term: this.#term, afterMs: this.#nowMs };
  }
  /** Until then nobody else can lead, by this node's clock; infinite for the only voter. */
  get leaseEndMs(): number {
    return this.#leaseIsVoid ? 0 : this.heardMs + leaseMs(this.#settings.options);
  }
  /** The number of ticks that may come at once without delaying a heartbeat or an election. */
  get quietTicks(): number {
    const { heartbeatTicks } = this.#settings.options;
    if (this.#leader === undefined || this.#transfer !== undefined || this.#change !== undefined) return 1;
    // A follower expects to be woken by the next heartbeat.
    return Math.max(
      1,
      heartbeatTicks - (this.#role === 'leader' ? this.#ticksSinceHeartbeat : this.#elapsedTicks - 2),
    );
  }
  /** By the clock, because the ticks of a starved leader come slower than those of its followers. */
  get #ticksSinceHeartbeat(): number {
    return Math.round((this.#nowMs - this.#heartbeatMs) / tickMs);
  }
  /** Whether a peer has all that is committed, as this leader knows. */
  hasCaughtUp(peer: string): boolean {
    return (this.#progress.get(peer)?.matchIndex ?? -1) >= this.#commitIndex;
  }

  /** Takes one event. Effects gather until `takeEffects`. */
  step(event: RaftEvent): void {
    switch (event.kind) {
      case 'tick':
        assert(event.nowMs >= this.#nowMs, 'time does not fall');
        this.#nowMs = event.nowMs;
        this.#tick();
        break;
      case 'message':
        this.#receive(event.message);
        break;
      case 'learners':
        this.#setLearners(event.ids);
        break;
      case 'compact':
        assert(event.index <= this.#appliedIndex, 'only what was applied is compacted');
        this.#log.compact(event.index, event.state);
        break;
    }
  }

  /** Appends a command on the leader; undefined when this node does not lead or too much is uncommitted. */
  propose(command: Uint8Array): { index: number; term: number } | undefined {
    if (this.#role !== 'leader' || this.#transfer !== undefined) return undefined;
    if (this.#log.lastIndex - this.#commitIndex >= this.#settings.options.uncommittedMax) return undefined;
    return this.#appendOwn(command);
  }

  /**
   * Adds or removes one voter (section 4.1), starting with the next responses. False if this node does not lead, or if
   * the previous change or any entry of this term is uncommitted, because two quorums could then be disjoint.
   */
  changeVoters(voters: readonly string[]): boolean {
    if (this.#role !== 'leader' || this.#transfer !== undefined) return false;
    if (this.#log.config.index > this.#commitIndex) return false;
    if (this.#log.termAt(this.#commitIndex) !== this.#term) return false;
    const kept = voters.filter((id) => this.voters.includes(id)).length;
    const changed = voters.length + this.voters.length - 2 * kept;
    assert(changed === 1 && voters.length > 0, 'voters change one at a time');
    this.#change = { voters, afterMs: this.#nowMs };
    this.#pursueChange();
    return true;
  }

  /**
   * The only other voter, `of`, has lost its disk: this node now counts `id` in its place; undefined reverts that. With
   * no third voter, this log has all surviving committed entries. No effect on a leader. Returns whether it had one.
   */
  inherit(of: string, id: string | undefined): boolean {
    const others = this.#log.config.voters.filter((voter) => voter !== this.#settings.selfId);
    if (others.join() !== of || this.#role === 'leader' || id === this.#heir) return false;
    this.#heir = id;
    if (this.#role !== 'follower') this.#becomeFollower(this.#term, undefined);
    return true;
  }

  /** Replaces the log by the first snapshot of a new generation. */
  recover(snapshot: Snapshot): void {
    assert(generationOf(snapshot.lastTerm) > generationOf(this.#term), 'a recovery starts a new generation');
    this.#becomeFollower(snapshot.lastTerm, undefined);
    this.#heir = undefined;
    this.#install(snapshot);
  }

  /** Hands over to a voter as soon as it has the whole log (section 3.10); given up after an election's time. */
  transfer(to: string): boolean {
    if (this.#role !== 'leader' || to === this.#settings.selfId || !this.voters.includes(to)) return false;
    this.#transfer = { to, ticks: 0 };
    this.#pursueTransfer();
    return true;
  }

  /** What the events so far want done, in order: persist, send, restore, apply, leader. An apply may be empty: caught up. */
  takeEffects(): RaftEffect[] {
    const effects: RaftEffect[] = [];
    const unstable = this.#log.takeUnstable();
    const hardState = { term: this.#term, vote: this.#vote };
    const hardChanged = hardState.term !== this.#stored.term || hardState.vote !== this.#stored.vote;
    if (unstable !== undefined || hardChanged) {
      this.#stored = hardState;
      const persist = { ...(unstable ?? { entries: [] }), ...(hardChanged ? { hardState } : {}) };
      effects.push({ kind: 'persist', persist });
    }
    for (const message of this.#messages) effects.push({ kind: 'send', message });
    this.#messages = [];
    if (this.#restore !== undefined) {
      effects.push({ kind: 'restore', snapshot: this.#restore });
      this.#restore = undefined;
    }
    if (this.#appliedIndex < this.#commitIndex || this.#caughtUpNow) {
      this.#caughtUpNow = false;
      const entries = this.#log.slice(this.#appliedIndex + 1, this.#commitIndex, Infinity, Infinity);
      this.#appliedIndex = this.#commitIndex;
      effects.push({ kind: 'apply', entries });
    }
    if (this.#leader !== this.#toldLeader || (this.#leader !== undefined && this.#term !== this.#toldTerm)) {
      this.#toldLeader = this.#leader;
      this.#toldTerm = this.#term;
      effects.push({ kind: 'leader', leader: this.#leader, term: this.#term });
    }
    return effects;
  }

  /** A node that has heard of a recovery must not revive the old group under the new group's term. */
  get #canCampaign(): boolean {
    return (
      this.voters.includes(this.#settings.selfId) &&
      generationOf(this.#term) === generationOf(this.#log.lastTerm)
    );
  }

  #becomeFollower(term: number, leader: string | undefined): void {
    assert(term >= this.#term, 'terms never fall');
    if (term > this.#term) {
      this.#term = term;
      this.#vote = '';
    }
    this.#role = 'follower';
    this.#leader = leader;
    if (leader !== undefined) this.#heir = undefined;
    this.#transfer = undefined;
    this.#change = undefined;
    this.#progress.clear();
    this.#resetTimeout();
  }

  #becomePreCandidate(): void {
    assert(this.#role !== 'leader', 'a leader does not campaign');
    this.#role = 'preCandidate';
    this.#leader = undefined;
    this.#campaign(true);
  }

  #becomeCandidate(transfer = false): void {
    assert(this.#role !== 'leader' && this.#canCampaign, 'only voters that do not lead campaign');
    this.#role = 'candidate';
    this.#leader = undefined;
    this.#term += 1;
    this.#vote = this.#settings.selfId;
    this.#campaign(false, transfer);
  }

  #becomeLeader(): void {
    assert(this.#role === 'candidate', 'only a candidate becomes leader');
    this.#role = 'leader';
    this.#leader = this.#settings.selfId;
    this.#elapsedTicks = 0;
    this.#heartbeatMs = this.#nowMs;
    this.#leaseIsVoid = false;
    this.#progress.clear();
    for (const peer of this.#peers()) this.#progress.set(peer, freshProgress(this.#log.lastIndex));
    const { voters } = this;
    // The first leader's entry names the voters, for nodes that did not take part in the bootstrap.
    const areNews = this.#log.config.index === 0 || this.#heir !== undefined;
    this.#heir = undefined;
    this.#appendOwn(new Uint8Array(), areNews ? voters : undefined);
  }

  #resetTimeout(): void {
    this.#elapsedTicks = 0;
    const { electionTicks } = this.#settings.options;
    this.#timeoutTicks = electionTicks + this.#random.below(electionTicks);
  }

  #tick(): void {
    this.#elapsedTicks++;
    if (this.#promiseTicks > 0) this.#promiseTicks--;
    if (this.#role === 'leader') {
      this.#tickLeader();
    } else if (this.#canCampaign) {
      const alone = this.voters.length === 1;
      const extraTicks = this.isReluctant ? this.#settings.options.electionTicks : 0;
      if (alone || this.#elapsedTicks >= this.timeoutFactor * this.#timeoutTicks + extraTicks)
        this.#becomePreCandidate();
    } else if (this.#elapsedTicks >= this.timeoutFactor * this.#settings.options.electionTicks * 2) {
      this.#leader = undefined;
    }
  }

  #tickLeader(): void {
    const { heartbeatTicks, electionTicks } = this.#settings.options;
    if (this.#elapsedTicks >= this.timeoutFactor * electionTicks) {
      this.#elapsedTicks = 0;
      // Section 6.2: a leader that hears from no quorum steps down.
      if (!isQuorumActive(this.voters, this.#settings.selfId, this.#progress)) {
        this.#becomeFollower(this.#term, undefined);
        return;
      }
    }
    if (this.#transfer !== undefined && this.#transfer.ticks++ >= electionTicks) this.#transfer = undefined;
    for (const progress of this.#progress.values()) {
      if (progress.snapshotTicks !== undefined) progress.snapshotTicks++;
    }
    if (this.#ticksSinceHeartbeat < heartbeatTicks) return;
    this.#heartbeatMs = this.#nowMs;
    for (const peer of this.#progress.keys()) this.#sendAppend(peer);
  }

  #campaign(preVote: boolean, transfer = false): void {
    this.#resetTimeout();
    this.#votes = new Map([[this.#settings.selfId, true]]);
    const { lastIndex, lastTerm } = this.#log;
    const term = preVote ? this.#term + 1 : this.#term;
    for (const voter of this.voters) {
      if (voter !== this.#settings.selfId) {
        this.#send(voter, { kind: 'voteRequest', preVote, lastIndex, lastTerm, transfer }, { term });
      }
    }
    this.#countVotes(preVote);
  }

  #countVotes(preVote: boolean): void {
    const needed = quorumOf(this.voters.length);
    const responses = [...this.#votes.values()];
    const granted = responses.filter(Boolean).length;
    if (granted >= needed) {
      if (preVote) this.#becomeCandidate();
      else this.#becomeLeader();
    } else if (responses.length - granted >= needed) {
      this.#becomeFollower(this.#term, undefined);
    }
  }

  /** Every node responds, even a non-voter by its own log: the candidate knows whose votes count (section 4.1). */
  #onVoteRequest(message: RaftMessage, body: BodyOf<'voteRequest'>): void {
    // Section 4.2.3: a node that hears from a leader does not vote, unless that leader is transferring.
    const { electionTicks } = this.#settings.options;
    const hears =
      this.#role === 'leader' || (this.#leader !== undefined && this.#elapsedTicks < electionTicks);
    const leased = (hears || this.#promiseTicks > 0) && !body.transfer;
    if (leased && message.term > this.#term && this.#leader !== message.from) return;
    if (!body.preVote && message.term > this.#term) this.#becomeFollower(message.term, undefined);
    const upToDate = this.#log.upToDate(body.lastIndex, body.lastTerm);
    if (body.preVote) {
      const granted = upToDate && message.term > this.#term;
      // Two nodes that campaign at the same moment would split the vote, which costs another election timeout.
      if (granted && this.#role === 'preCandidate' && message.from < this.#settings.selfId)
        this.#becomeFollower(this.#term, undefined);
      this.#send(
        message.from,
        { kind: 'voteResponse', preVote: true, granted },
        { term: granted ? message.term : this.#term },
      );
      return;
    }
    const free = this.#vote === '' || this.#vote === message.from;
    const granted = message.term === this.#term && free && this.#leader === undefined && upToDate;
    if (granted) {
      this.#vote = message.from;
      this.#resetTimeout();
    }
    this.#send(message.from, { kind: 'voteResponse', preVote: false, granted });
  }

  #onVoteResponse(message: RaftMessage, body: BodyOf<'voteResponse'>): void {
    if (message.term > this.#term && !(body.preVote && body.granted)) {
      this.#becomeFollower(message.term, undefined);
      return;
    }
    const wanted = body.preVote ? 'preCandidate' : 'candidate';
    const term = body.preVote && body.granted ? this.#term + 1 : this.#term;
    if (this.#role !== wanted || message.term !== term) return;
    if (!this.voters.includes(message.from) || this.#votes.has(message.from)) return;
    this.#votes.set(message.from, body.granted);
    this.#countVotes(body.preVote);
  }

  // ---- replication, the follower's side

  #receive(message: RaftMessage): void {
    const { body } = message;
    switch (body.kind) {
      case 'voteRequest':
        this.#onVoteRequest(message, body);
        break;
      case 'voteResponse':
        this.#onVoteResponse(message, body);
        break;
      case 'append':
        if (this.#follows(message)) this.#onAppend(message, body);
        break;
      case 'snapshot':
        if (this.#follows(message)) this.#onSnapshot(message, body.snapshot);
        break;
      case 'appendResponse':
        this.#onAppendResponse(message, body);
        break;
      case 'timeoutNow':
        if (message.term === this.#term && this.#role !== 'leader' && this.#canCampaign) {
          this.#becomeCandidate(true);
        }
        break;
    }
  }

  /** Whether the sender leads this term; an old leader is told the newer one. */
  #follows(message: RaftMessage): boolean {
    if (message.term < this.#term) {
      // It may lead again by now, and must not take this for an answer to what it has sent since.
      const body = { kind: 'appendResponse', rejected: true, matchIndex: this.#log.lastIndex } as const;
      this.#send(message.from, body, { sentMs: 0 });
      return false;
    }
    assert(
      this.#role !== 'leader' || message.term > this.#term,
      `two leaders in term ${message.term}: this node and ${message.from}`,
    );
    this.#becomeFollower(message.term, message.from);
    return true;
  }

  #onAppend({ from: leader, sentMs }: RaftMessage, body: BodyOf<'append'>): void {
    const { previousIndex, previousTerm } = body;
    if (previousIndex >= this.#log.snapshotIndex && this.#log.termAt(previousIndex) !== previousTerm) {
      const matchIndex = this.#log.hintBefore(previousIndex, this.#commitIndex);
      this.#send(leader, { kind: 'appendResponse', rejected: true, matchIndex }, { sentMs });
      return;
    }
    this.#log.merge(body.entries, this.#commitIndex);
    const lastNew = Math.max(previousIndex + body.entries.length, this.#log.snapshotIndex);
    this.#commitTo(Math.min(body.commitIndex, lastNew));
    this.#noteCaughtUp(body.commitIndex);
    this.#send(leader, { kind: 'appendResponse', rejected: false, matchIndex: lastNew }, { sentMs });
  }

  #onSnapshot({ from: leader, sentMs }: RaftMessage, snapshot: Snapshot): void {
    if (this.#log.termAt(snapshot.lastIndex) === snapshot.lastTerm) {
      // All of that is in the log, and what follows may be acknowledged already: it must stay (figure 5.3, step 6).
      this.#commitTo(snapshot.lastIndex);
    } else if (snapshot.lastIndex > this.#commitIndex) this.#install(snapshot);
    const matchIndex = this.#commitIndex;
    this.#send(leader, { kind: 'appendResponse', rejected: false, matchIndex }, { sentMs });
  }

  #install(snapshot: Snapshot): void {
    this.#log.restore(snapshot);
    this.#commitIndex = snapshot.lastIndex;
    this.#appliedIndex = snapshot.lastIndex;
    this.#restore = snapshot;
  }

  #commitTo(index: number): void {
    if (index <= this.#commitIndex) return;
    assert(index <= this.#log.lastIndex, 'only what is in the log is committed');
    this.#commitIndex = index;
  }

  /** A leader knows the whole of what is committed once an entry of its own term is (section 6.4). */
  #noteCaughtUp(leaderCommitIndex: number): void {
    if (this.#caughtUpIndex !== undefined || this.#commitIndex < leaderCommitIndex) return;
    if (this.#log.termAt(this.#commitIndex) !== this.#term) return;
    this.#caughtUpIndex = this.#commitIndex;
    this.#caughtUpNow = true;
  }

  // ---- replication, the leader's side

  #peers(): string[] {
    const { selfId } = this.#settings;
    return [...new Set([...this.voters, ...this.#learners])].filter((id) => id !== selfId);
  }

  #setLearners(ids: readonly string[]): void {
    this.#learners = ids;
    if (this.#role === 'leader') this.#updatePeers();
  }

  #updatePeers(): void {
    const peers = this.#peers();
    for (const peer of peers) {
      if (this.#progress.has(peer)) continue;
      this.#progress.set(peer, freshProgress(this.#log.lastIndex));
      this.#sendAppend(peer);
    }
    for (const peer of this.#progress.keys()) if (!peers.includes(peer)) this.#progress.delete(peer);
  }

  #appendOwn(command: Uint8Array, voters?: readonly string[]): { index: number; term: number } {
    const place = { index: this.#log.lastIndex + 1, term: this.#term };
    const entry: Entry = { ...place, command, ...(voters === undefined ? {} : { voters }) };
    this.#log.append(entry);
    if (voters !== undefined) this.#updatePeers();
    for (const [peer, progress] of this.#progress) if (!progress.paused) this.#sendAppend(peer);
    this.#maybeCommit();
    return place;
  }

  #sendAppend(peer: string): void {
    const progress = this.#progress.get(peer);
    assert(progress !== undefined, 'appends go to peers');
    const previousIndex = progress.nextIndex - 1;
    const { snapshot } = this.#log;
    progress.paused = true;
    if (previousIndex < this.#log.snapshotIndex && snapshot !== undefined) {
      if ((progress.snapshotTicks ?? Infinity) < this.#settings.options.electionTicks) return;
      progress.snapshotTicks = 0;
      progress.sentIndex = snapshot.lastIndex;
      this.#send(peer, { kind: 'snapshot', snapshot });
      return;
    }
    const { entriesPerMessageMax, bytesPerMessageMax } = this.#settings.options;
    const { nextIndex } = progress;
    const entries = this.#log.slice(nextIndex, this.#log.lastIndex, entriesPerMessageMax, bytesPerMessageMax);
    progress.sentIndex = previousIndex + entries.length;
    const previousTerm = this.#log.termAt(previousIndex) ?? 0;
    const { commitIndex } = this;
    progress.sentCommitIndex = commitIndex;
    this.#send(peer, { kind: 'append', previousIndex, previousTerm, commitIndex, entries });
  }

  #onAppendResponse(message: RaftMessage, body: BodyOf<'appendResponse'>): void {
    if (message.term > this.#term) {
      this.#becomeFollower(message.term, undefined);
      return;
    }
    const progress = this.#progress.get(message.from);
    if (this.#role !== 'leader' || message.term < this.#term || progress === undefined) return;
    progress.active = true;
    progress.heardMs = Math.max(progress.heardMs, message.sentMs);
    this.#pursueChange();
    if (body.rejected) this.#onRejection(message.from, progress, body.matchIndex);
    else this.#onMatch(message.from, progress, body.matchIndex);
  }

  /** A repeated refusal changes nothing and causes nothing: else duplicates would breed messages. */
  #onRejection(peer: string, progress: Progress, hintIndex: number): void {
    if (hintIndex + 1 >= progress.nextIndex) return;
    // A peer that lost its disk has less than it once acknowledged. A lower bound may always be lowered.
    progress.matchIndex = Math.min(progress.matchIndex, hintIndex);
    progress.nextIndex = hintIndex + 1;
    progress.snapshotTicks = undefined;
    this.#sendAppend(peer);
  }

  #onMatch(peer: string, progress: Progress, matchIndex: number): void {
    assert(matchIndex <= this.#log.lastIndex, 'nobody has more of this term than its leader');
    const advanced = matchIndex > progress.matchIndex;
    if (advanced || matchIndex >= progress.sentIndex) {
      progress.paused = false;
      progress.snapshotTicks = undefined;
    }
    progress.matchIndex = Math.max(progress.matchIndex, matchIndex);
    progress.nextIndex = Math.max(progress.nextIndex, progress.matchIndex + 1);
    if (advanced) this.#maybeCommit();
    // The commit of its own removal ends a leadership.
    if (this.#role !== 'leader') return;
    this.#pursueTransfer();
    const lacksEntries = progress.nextIndex <= this.#log.lastIndex;
    // A peer that responds after the quorum was paused at the commit, and its own proposals wait until it applies that.
    const lacksCommit = progress.sentCommitIndex < this.#commitIndex;
    if (!progress.paused && (lacksEntries || lacksCommit)) this.#sendAppend(peer);
  }

  /** Section 3.6.2: only an entry of the current term is committed by counting. */
  #maybeCommit(): void {
    const index = this.#ofQuorum(this.#log.lastIndex, ({ matchIndex }) => matchIndex);
    if (index <= this.#commitIndex || this.#log.termAt(index) !== this.#term) return;
    this.#commitTo(index);
    this.#noteCaughtUp(index);
    // Followers learn at once, so that a proposal is applied everywhere without waiting for a heartbeat.
    for (const [peer, progress] of this.#progress) if (!progress.paused) this.#sendAppend(peer);
    // Section 4.2.2: a leader that was removed leads until its removal is committed.
    if (!this.#canCampaign && index >= this.#log.config.index) this.#becomeFollower(this.#term, undefined);
  }

  /** The highest value that a quorum has reached; this node's own value is `own`. */
  #ofQuorum(own: number, of: (progress: Progress) => number, voters = this.voters): number {
    return reachedByQuorum(voters, (voter) => {
      const progress = this.#progress.get(voter);
      return voter === this.#settings.selfId ? own : progress && of(progress);
    });
  }

  /**
   * A change takes effect as soon as it is in the log, committed or not. If the new voters could not commit it, no
   * leader could ever be elected again, so a quorum of them must have responded recently, and since it was planned.
   */
  #pursueChange(): void {
    const { voters, afterMs } = this.#change ?? { voters: [], afterMs: Infinity };
    const lately = this.#nowMs - (this.#settings.options.electionTicks * tickMs) / 2;
    if (this.#ofQuorum(Infinity, ({ heardMs }) => heardMs, voters) <= Math.max(afterMs, lately)) return;
    this.#change = undefined;
    this.#appendOwn(new Uint8Array(), voters);
  }

  #pursueTransfer(): void {
    const to = this.#transfer?.to;
    if (to === undefined || this.#progress.get(to)?.matchIndex !== this.#log.lastIndex) return;
    this.#leaseIsVoid = true;
    this.#send(to, { kind: 'timeoutNow' });
  }

  /** `sentMs` is this node's time, except in a response. */
  #send(to: string, body: RaftBody, { term = this.#term, sentMs = this.#nowMs } = {}): void {
    this.#messages.push({ from: this.#settings.selfId, to, term, sentMs, body });
  }
}
