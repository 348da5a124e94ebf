/**
 * Runs `GroupNode` with a real disk, peers and ticks, and lets callers wait for their proposals. Effects run one
 * batch at a time, with persists awaited; events that arrive meanwhile are queued.
 */
import { create } from '@bufbuild/protobuf';
import {
  type ProposeResponse,
  ProposeResponseSchema,
  ProposeResponse_Status as Status,
} from '../../../proto/gen/torchring/v1/raft_pb.ts';
import { type Clock, type Logger, type Random, type TimedWrites, WaitGauge } from '../../lib/base/index.ts';
import { ClusterFormatError } from '../../lib/rpc/index.ts';
import { decodeCommand } from '../control/commands.ts';
import type { ControlChange } from '../control/control_state.ts';
import {
  type GroupEffect,
  type GroupEvent,
  GroupNode,
  type GroupSettings,
  type LogPosition,
} from '../control/group_node.ts';
import { commandBytesMax } from '../raft/options.ts';
import { nodeOf } from '../raft/raft_id.ts';
import type { Persist, RaftMessage, ReadPoint } from '../raft/types.ts';
import type { ClusterStorage } from '../storage/level_storage.ts';
import type { PeerOutbox } from './outbox.ts';
import { Ticker } from './ticker.ts';

/** Proposals of this node that are not applied yet. */
const waitersMax = 10_000;

type Outcome = 'committed' | 'uncertain';

interface Waiter {
  readonly position: LogPosition;
  readonly done: (outcome: Outcome) => void;
}

export interface RaftGroupHooks {
  onBootstrapped(groupId: string): void;
  onVoters(voters: readonly string[]): void;
  onLeader(leader: string | undefined, term: number): void;
  /** Never rejects. */
  beforePersist(): Promise<void>;
  /** Resolves when the finding is stored. Never rejects. */
  onSoleVoterLost(nodeId: string | undefined): Promise<void>;
  /** The quorum was lost or restored. */
  onFrozen(frozen: boolean): void;
  /** After entries were applied, in log order; `changes` is empty when they changed nothing. */
  onApplied(changes: ReadonlySet<ControlChange>): void;
}

export interface RaftGroupDeps {
  readonly clock: Clock;
  readonly random: Random;
  readonly log: Logger;
  readonly storage: ClusterStorage;
  readonly outbox: PeerOutbox;
  /** Not called before the first step. */
  readonly hooks: () => RaftGroupHooks;
}

export class RaftGroup implements TimedWrites {
  readonly node: GroupNode;
  readonly waits: WaitGauge;
  readonly #deps: RaftGroupDeps;
  readonly #waiters = new Set<Waiter>();
  readonly #appliedWaiters = new Set<{ index: number; done: () => void }>();
  /** Reads that wait until a quorum has confirmed this leader. */
  readonly #reads = new Map<ReadPoint, (outcome: Outcome) => void>();
  readonly #ticker: Ticker;
  #running = false;
  #isWriting = false;
  #probing: Promise<void> | undefined;
  #lacksQuorum = false;
  #stopped = false;
  #pumpDone: Promise<void> = Promise.resolve();

  private constructor(node: GroupNode, deps: RaftGroupDeps) {
    this.node = node;
    this.waits = new WaitGauge(deps.clock);
    this.#deps = deps;
    this.#ticker = new Ticker({
      clock: deps.clock,
      tick: () => this.#tick(),
      quietTicks: () => node.quietTicks,
    });
  }

  /** Reads the disk. Rejects with ClusterFormatError when it is damaged. */
  static async open(settings: GroupSettings, deps: RaftGroupDeps): Promise<RaftGroup> {
    const bootstrap = await deps.storage.loadBootstrap();
    const raft = await deps.storage.load();
    return new RaftGroup(new GroupNode(settings, { bootstrap, raft }, deps.random), deps);
  }

  start(): void {
    if (!this.#stopped) this.#ticker.start();
  }

  /** Stops after the effects that are under way. */
  async stop(): Promise<void> {
    this.#stopped = true;
    this.#ticker.stop();
    for (const waiter of this.#waiters) waiter.done('uncertain');
    this.#confirmReads();
    await Promise.all([this.#pumpDone, this.#probing]);
  }

  /** Runs beside the effects, so that it delays no heartbeat. */
  probe(): void {
    if (this.#stopped || this.#isWriting) return;
    this.#probing = this.#timed(this.#deps.storage.setNote('probe', false)).catch(() => undefined);
  }

  async #timed(write: Promise<void>): Promise<void> {
    if (this.#isWriting) return write;
    this.#isWriting = true;
    this.waits.begin();
    await write.finally(() => {
      this.#isWriting = false;
      this.waits.end();
    });
  }

  step(event: GroupEvent): void {
    this.#ticker.catchUp();
    this.#step(event);
    if (event.kind === 'raft') this.#ticker.plan();
    else this.#ticker.wake();
  }

  #step(event: GroupEvent): void {
    if (this.#stopped) return;
    this.node.step(event);
    if (this.#reads.size > 0) this.#confirmReads();
    this.#pump();
  }

  /** Takes one peer's messages. Returns the immediate replies, which saves a call. */
  receive(groupId: string, messages: readonly RaftMessage[]): readonly RaftMessage[] {
    const [first] = messages;
    if (first === undefined || groupId !== this.node.groupId) return [];
    return this.#deps.outbox.answer(nodeOf(first.from), () => {
      for (const message of messages) this.step({ kind: 'raft', groupId, message });
    });
  }

  /**
   * Proposes here; undefined when this node does not lead (fully), or is too busy. An empty command is a read: it appends
   * nothing, and its index is what has to be applied to see all that was committed before.
   */
  proposeHere(command: Uint8Array): Promise<{ outcome: Outcome; index: number }> | undefined {
    if (this.#stopped || this.#waiters.size + this.#reads.size >= waitersMax) return undefined;
    if (command.length === 0) return this.#readHere();
    const position = this.node.propose(command);
    if (position === undefined) return undefined;
    const result = new Promise<Outcome>((resolve) => {
      const waiter: Waiter = {
        position,
        done: (outcome) => {
          this.#waiters.delete(waiter);
          resolve(outcome);
        },
      };
      this.#waiters.add(waiter);
    });
    this.#pump();
    return result.then((outcome) => ({ outcome, index: position.index }));
  }

  #readHere(): Promise<{ outcome: Outcome; index: number }> | undefined {
    const point = this.node.readPoint;
    if (point === undefined) return undefined;
    const { index } = point;
    if (this.node.isLeaseValid(this.#deps.clock.monotonicMs())) {
      return Promise.resolve({ outcome: 'committed', index });
    }
    return new Promise((resolve) => this.#reads.set(point, (outcome) => resolve({ outcome, index })));
  }

  #confirmReads(): void {
    for (const [point, done] of this.#reads) {
      const isConfirmed = this.#stopped ? false : this.node.confirms(point);
      if (isConfirmed === undefined) continue;
      this.#reads.delete(point);
      done(isConfirmed ? 'committed' : 'uncertain');
    }
  }

  /**
   * A proposal forwarded by another node. Rejects with ClusterFormatError if it is malformed, because every node must
   * be able to read the log.
   */
  async respondToProposal(command: Uint8Array): Promise<ProposeResponse> {
    if (command.length > commandBytesMax)
      throw new ClusterFormatError(`a command of ${command.length} bytes`);
    if (command.length > 0) decodeCommand(command);
    const here = this.proposeHere(command);
    if (here === undefined) {
      const leader = this.node.leader ?? '';
      return create(ProposeResponseSchema, { status: Status.NOT_LEADER, leader });
    }
    const { outcome, index } = await here;
    const status = outcome === 'committed' ? Status.COMMITTED : Status.UNCERTAIN;
    return create(ProposeResponseSchema, { status, index: BigInt(index) });
  }

  /** Whether this node has applied the entry within the deadline. */
  applied(index: number, deadlineMs: number): Promise<boolean> {
    if (this.node.applied.index >= index) return Promise.resolve(true);
    return new Promise((resolve) => {
      const end = (isApplied: boolean): void => {
        timer.cancel();
        this.#appliedWaiters.delete(waiter);
        resolve(isApplied);
      };
      const waiter = { index, done: () => end(true) };
      const timer = this.#deps.clock.after(deadlineMs, () => end(false));
      this.#appliedWaiters.add(waiter);
    });
  }

  #tick(): void {
    if (this.#stopped) return;
    this.#step({ kind: 'tick', nowMs: Math.floor(this.#deps.clock.monotonicMs()) });
    if (this.node.lacksQuorum !== this.#lacksQuorum) {
      this.#lacksQuorum = this.node.lacksQuorum;
      this.#deps.hooks().onFrozen(this.#lacksQuorum);
    }
  }

  #pump(): void {
    if (this.#running || this.#stopped) return;
    this.#running = true;
    this.#pumpDone = this.#drain().catch((error: unknown) => {
      // The disk or an invariant failed: a voter that goes on without its disk would break the group.
      this.#stopped = true;
      this.#ticker.stop();
      this.#deps.log.error({ err: error }, 'This node has stopped participating in the Raft group');
    });
  }

  async #drain(): Promise<void> {
    try {
      for (let effects = this.node.takeEffects(); effects.length > 0; effects = this.node.takeEffects()) {
        for (const effect of effects) {
          if (effect.kind === 'persist') await this.#timed(this.#persist(effect.persist));
          else if (effect.kind === 'persistBirth') await this.#deps.storage.saveBootstrap(effect.record);
          else if (effect.kind === 'soleVoterLost') await this.#deps.hooks().onSoleVoterLost(effect.nodeId);
          else this.#carryOut(effect);
        }
        const { groupId = '' } = this.node;
        this.#deps.outbox.flush(groupId, (message) => this.step({ kind: 'raft', groupId, message }));
        if (this.#stopped) return;
      }
    } finally {
      // Not later: an event that comes after the last take must find the pump free.
      this.#running = false;
    }
  }

  async #persist(change: Persist): Promise<void> {
    await this.#deps.hooks().beforePersist();
    await this.#deps.storage.persist(change);
  }

  #carryOut(effect: Exclude<GroupEffect, { kind: 'persist' | 'persistBirth' | 'soleVoterLost' }>): void {
    const { hooks, outbox, log } = this.#deps;
    switch (effect.kind) {
      case 'send':
        if (this.#deps.storage.writer?.failure === undefined || promisesNothing(effect.message))
          outbox.add(effect.message);
        break;
      case 'sendBootstrap':
        outbox.sendBootstrap(effect.message);
        break;
      case 'born':
        log.info({ group: effect.group.groupId }, 'Joined the Raft group');
        hooks().onBootstrapped(effect.group.groupId);
        break;
      case 'conflict':
        log.error(
          { groups: effect.groupIds },
          'Found a node of a different Raft group; the clusters will not merge',
        );
        break;
      case 'voters':
        log.info({ voters: effect.voters }, 'Raft voters changed');
        hooks().onVoters(effect.voters);
        break;
      case 'leader':
        hooks().onLeader(effect.leader, effect.term);
        break;
      case 'restore':
      case 'apply':
        this.#apply(effect);
        break;
    }
  }

  #apply(effect: Extract<GroupEffect, { kind: 'restore' | 'apply' }>): void {
    const changes = this.node.apply(effect);
    this.#ticker.wake();
    const { applied } = this.node;
    this.#deps.hooks().onApplied(changes);
    const terms = new Map(
      effect.kind === 'apply' ? effect.entries.map(({ index, term }) => [index, term]) : [],
    );
    for (const waiter of this.#waiters) {
      const { index, term } = waiter.position;
      if (index > applied.index) continue;
      waiter.done(terms.get(index) === term ? 'committed' : 'uncertain');
    }
    for (const waiter of this.#appliedWaiters) if (waiter.index <= applied.index) waiter.done();
  }
}

/** The only message that may be sent while the log is in memory only: it tells a new leader where to continue. */
function promisesNothing({ body }: RaftMessage): boolean {
  return body.kind === 'appendResponse' && body.rejected;
}
