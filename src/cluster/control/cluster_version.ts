/**
 * The cluster version gates new wire formats and Raft commands during a rolling upgrade. Each node announces the
 * highest version that it understands as `protocolMax`. The leader commits the lowest of all members, and the
 * committed version never goes back. A node that holds the version counts as one of the release before its own.
 */
import type { ControlMember } from './members.ts';

/** The protocol number of each release whose formats a running member may lack. A released number never changes. */
export const clusterVersions = { '0.11': 10 } as const;
export type ClusterVersion = keyof typeof clusterVersions;

/** The version of a cluster that has not committed one. */
export const oldestVersion = 1;
export const version04 = 3;
export const version07 = 6;
/**
 * The version of the previous release. Older nodes are refused, so every cluster may be raised to it. Earlier log
 * entries are replayed by the rules of their time.
 */
export const previousVersion = 9;
export const newestVersion: number = clusterVersions['0.11'];

/** False for an unknown member. */
export function memberHasVersion(
  meta: { readonly protocolMax: number } | undefined,
  version: ClusterVersion,
): boolean {
  return meta !== undefined && meta.protocolMax >= clusterVersions[version];
}

/**
 * Remembers what each node announced last, so that a member that went down after its upgrade does not block
 * the new version.
 */
export class AnnouncedVersions {
  readonly #announced = new Map<string, number>();
  #alive: readonly string[] = [];

  observe(
    alive: readonly { readonly id: string; readonly protocolMax: number; readonly holdsVersion?: boolean }[],
    members: readonly ControlMember[],
  ): void {
    this.#alive = alive.map(({ id }) => id);
    const known = new Set(members.map(({ id }) => id));
    for (const id of this.#announced.keys()) if (!known.has(id)) this.#announced.delete(id);
    for (const { id, protocolMax, holdsVersion } of alive)
      this.#announced.set(id, holdsVersion === true ? protocolMax - 1 : protocolMax);
  }

  /** The highest version that all nodes understand. Members that are down count, because they will replay the log. */
  common(members: readonly ControlMember[], voters: readonly string[]): number {
    const expected = members.filter(({ status }) => status !== 'forgotten').map(({ id }) => id);
    const ids = [...expected, ...voters, ...this.#alive];
    return Math.min(newestVersion, ...ids.map((id) => this.#announced.get(id) ?? previousVersion));
  }
}
