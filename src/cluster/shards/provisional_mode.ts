/**
 * How a node works without a quorum. After a delay, the members on its side of the partition share all shards by a
 * provisional table, until the committed one applies again.
 */
import type { Clock, Logger } from '../../lib/base/index.ts';
import type { Split } from '../../lib/model/index.ts';
import type { Calls } from '../../lib/rpc/index.ts';
import { type EntrySpace, isDocumentSpace } from '../control/commands.ts';
import type { ControlState } from '../control/control_state.ts';
import type { Member } from '../gossip/types.ts';
import { provisionalTable } from '../ring/provisional.ts';
import type { ShardTable } from '../ring/shard_table.ts';
import { doubled } from '../ring/split.ts';
import { withRoom } from '../storage/disk_state.ts';
import { PartitionSide } from './partition_side.ts';
import { ProvisionalTimer } from './provisional_timer.ts';
import { withSameTable } from './same_table.ts';

/**
 * Without a quorum a node reads these and the stored documents from its own log, committed or not: after a restart it does
 * not know what was committed, and a leader acknowledges an entry before its followers learn of the commit. Other entries
 * may delete data, so they wait for their commit.
 */
const alertingSpaces: ReadonlySet<EntrySpace> = new Set([
  'silence',
  'notification',
  'alert',
  'rule',
  'history',
]);

interface Deps {
  readonly selfId: string;
  readonly clock: Clock;
  readonly log: Logger;
  readonly pool: () => Pick<Calls, 'call'>;
  readonly members: () => readonly Member[];
  readonly voters: () => readonly string[];
  readonly lacksQuorum: () => boolean;
  /** The other nodes have a quorum, and can tell this one so. */
  readonly awaitsQuorum: () => boolean;
  /** Persists and announces that this node will have data that the table does not list. */
  readonly prepare: () => Promise<void>;
  /** The state by this node's log, committed or not. Undefined if it must not be used. */
  readonly loggedState: () => ControlState | undefined;
  /** Undefined until this node has caught up since its start. */
  readonly committed: () => ShardTable | undefined;
  /** Gossips the version of the table from which this node derives the provisional one, or 0. */
  readonly announce: (version: number) => void;
  /** Whether this node has caught up with a leader since its start. */
  readonly isCurrent: () => boolean;
  readonly onTable: () => void;
  readonly onPolicy: () => void;
  /** Committed splits, of which this node's table may lack some. */
  readonly splits: () => readonly Split[];
}

export class ProvisionalMode {
  readonly #deps: Deps;
  readonly #timer: ProvisionalTimer;
  readonly #reachable: PartitionSide;
  #isDue = false;
  #isActive = false;
  #isStopped = false;
  #announced = 0;
  /** The nodes that share the work, sorted by ID. */
  #side: readonly string[] = [];
  #logged: ControlState | undefined;
  #loggedAtStart: ControlState | undefined;
  /** Computed on first use after the side has changed. */
  #table: ShardTable | undefined;

  constructor(deps: Deps) {
    this.#deps = deps;
    this.#timer = new ProvisionalTimer(deps.clock, () => {
      this.#isDue = true;
      this.plan();
    });
    this.#reachable = new PartitionSide({ ...deps, onChange: () => this.updateSide() });
  }

  get isActive(): boolean {
    return this.#isActive;
  }

  get standIn(): string | undefined {
    return this.isActive ? this.#side[0] : undefined;
  }

  /** The state by this node's whole log, if that is more than it has applied. */
  get logged(): ControlState | undefined {
    return this.#logged;
  }

  /** For a node without a leader: the state to read this space from, if not the applied one. */
  loggedState(space: EntrySpace): ControlState | undefined {
    // The snapshot alone would bring back logins that have ended.
    if ((space === 'session' || space === 'audit') && !this.#deps.isCurrent()) {
      this.#loggedAtStart ??= this.#deps.loggedState();
      return this.#loggedAtStart;
    }
    // A restarted node has applied only its snapshot. The policy deletes nothing without a quorum.
    if (space === 'policy' && !this.#deps.isCurrent()) return this.#logged;
    return alertingSpaces.has(space) || isDocumentSpace(space) ? this.#logged : undefined;
  }

  /** Whether another reachable node may own shards. */
  get hasOtherOwners(): boolean {
    return this.#reachable.owners().length > 1;
  }

  /** The table in force. */
  table(): ShardTable | undefined {
    const committed = this.#deps.committed();
    if (!this.isActive) return committed;
    const logged = this.#logged?.table;
    // The version of a logged table must be lower than that of any table that is published later.
    const known = committed ?? (logged === undefined ? undefined : { ...logged, version: 1 });
    if (known !== undefined)
      this.#table ??= provisionalTable(this.#deps.splits().reduce(doubled, known), this.#side);
    return this.#table;
  }

  /** Call when the members have changed. */
  updateSide(): void {
    // A node that has just returned scrapes nothing until there is a quorum, or until it takes over without one too.
    const works = ({ meta }: Member): boolean =>
      !this.isActive || this.#side.includes(meta.id) || meta.hasUnlistedData;
    const side = this.#workers(works);
    const isOther = side.join() !== this.#side.join();
    this.#side = side;
    this.plan();
    if (isOther) this.tableChanged();
  }

  /** Call when an input of the provisional table has changed. */
  tableChanged(): void {
    if (!this.isActive) return;
    this.#table = undefined;
    this.#deps.onTable();
  }

  /** Call when the quorum is lost or restored. */
  plan(): void {
    const { lacksQuorum, members, voters } = this.#deps;
    if (this.#isStopped) return;
    this.#reachable.update(lacksQuorum());
    const unreachable = members().flatMap((one) => (this.#reachable.has(one) ? [] : one.meta.id));
    this.#timer.update(lacksQuorum(), voters(), unreachable);
    this.#isDue &&= lacksQuorum();
    if (!this.#isDue || this.#deps.awaitsQuorum()) return;
    this.#isDue = false;
    void this.#begin();
  }

  /** The committed table applies again. */
  end(): void {
    this.#isActive = false;
    this.#logged = undefined;
    this.#loggedAtStart = undefined;
    this.#announce(0);
  }

  stop(): void {
    this.#isStopped = true;
    this.#timer.stop();
    this.#reachable.update(false);
  }

  /** A member without state has no table to work by, so the shards that it was given would lie idle. */
  #workers(works: (member: Member) => boolean): readonly string[] {
    const members = this.#deps.members();
    const owners = this.#reachable.owners();
    const able = members.filter(
      (one) => owners.includes(one.meta.id) && one.meta.lacksState !== true && works(one),
    );
    const ids = withSameTable(able).map(({ meta }) => meta.id);
    return withRoom(ids.sort(), members);
  }

  #announce(version: number): void {
    if (version === this.#announced) return;
    this.#announced = version;
    this.#deps.announce(version);
  }

  async #begin(): Promise<void> {
    const { prepare, lacksQuorum, committed, loggedState, log, onTable, onPolicy } = this.#deps;
    // First, because the others give shards to this node once it has prepared.
    this.#announce((committed() ?? loggedState()?.table)?.version ?? 0);
    await prepare();
    if (this.#isStopped || !lacksQuorum()) return;
    log.warn('No quorum: taking over the shards of unreachable nodes');
    this.#isActive = true;
    this.#side = this.#workers(() => true);
    this.#logged = loggedState();
    this.#table = undefined;
    onTable();
    if (this.loggedState('policy') !== undefined) onPolicy();
  }
}
