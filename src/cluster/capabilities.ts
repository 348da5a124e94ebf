/**
 * Named capabilities gate new wire formats and Raft commands during a rolling upgrade. Every node announces its
 * capabilities in gossip; a sender uses a new format only while every member is known to understand it.
 */
import type { ControlMember } from './control/members.ts';
import type { Member } from './gossip/types.ts';

/** What this build understands beyond release 0.1.0. A released name is never renamed or removed. */
export const capabilities = [
  // Responds to the `problems` report.
  'problems',
  // Moves ownership away from a member that announces `isStopping`.
  'stopping',
  // Responds to the `clock` and `retention` reports.
  'clocks',
  // Replicates alerts and rule state with the updateEntries command.
  'alert-state',
  // Compares and reloads its configuration for peers.
  'config-agreement',
  // Responds to the `scrub` and `startScrub` reports.
  'scrub',
  // Replicates pushed groups in the `push` entry space, and commits them for peers.
  'pushgateway',
  // Reads and writes blocks for import, export, backup and restore.
  'transfer',
  // Executes batches of query parts, and presence requests.
  'query-batches',
  // Evaluates aggregations over joins, given the broadcast side.
  'broadcast-joins',
] as const;

export type Capability = (typeof capabilities)[number];

/** Remembers what each member announced last, also after gossip has dropped a member that has been down for a day. */
export class MemberCapabilities {
  readonly #announced = new Map<string, readonly string[]>();
  #common: ReadonlySet<Capability> = new Set();

  /** The capabilities that every member is known to have. */
  get common(): ReadonlySet<Capability> {
    return this.#common;
  }

  /** `committed` is the Raft group's member list; undefined until this node has caught up with the Raft log. */
  update(gossiped: readonly Member[], committed: readonly ControlMember[] | undefined): void {
    const ids = new Set(committed?.filter(({ status }) => status !== 'forgotten').map(({ id }) => id));
    for (const { meta } of gossiped) {
      ids.add(meta.id);
      this.#announced.set(meta.id, meta.capabilities);
    }
    for (const id of this.#announced.keys()) if (!ids.has(id)) this.#announced.delete(id);
    const isCommon = (name: Capability): boolean =>
      [...ids].every((id) => this.#announced.get(id)?.includes(name) === true);
    this.#common = new Set(committed === undefined ? [] : capabilities.filter(isCommon));
  }
}
