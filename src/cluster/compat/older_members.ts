/** Decides whether a node still uses release 0.10.0's proof of the secret. See docs/design/membership.md. */
import type { OlderMembers } from '../../lib/rpc/index.ts';
import { clusterVersions } from '../control/cluster_version.ts';
import type { GroupNode } from '../control/group_node.ts';

type Log = Pick<GroupNode, 'version' | 'hadTableAtStart'> & { loggedState(): { readonly version: number } };

const isFinal = ({ version }: { readonly version: number }): boolean => version >= clusterVersions['0.11'];

export class OlderMembersWatch implements OlderMembers {
  #isExpected: boolean;
  #log: Log | undefined;
  /** `version` lacks that of the snapshot until the node has started. Reading the log takes time, so it waits for a peer. */
  #wasFinal: boolean | undefined;

  constructor(holdsVersion: boolean) {
    this.#isExpected = holdsVersion;
  }

  /** Call before the node listens. */
  load(log: Log): void {
    this.#log = log;
    // A new cluster has its version before its first table, so a node with a table and without that version has run or held an earlier release.
    this.#isExpected ||= log.hadTableAtStart;
  }

  arePossible(): boolean {
    return this.#log !== undefined && !this.areRuledOut();
  }

  areRuledOut(): boolean {
    if (this.#log === undefined) return false;
    if (isFinal(this.#log)) return true;
    this.#wasFinal ??= isFinal(this.#log.loggedState());
    return this.#wasFinal;
  }

  /** A node with an empty data directory would otherwise accept the proof until it has caught up. */
  ruleOut(): void {
    this.#wasFinal = true;
  }

  areExpected(): boolean {
    return this.#isExpected && this.arePossible();
  }

  expect(): void {
    this.#isExpected = true;
  }
}
