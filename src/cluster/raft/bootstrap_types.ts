/** The types of Raft group bootstrap. Participants are named by their Raft IDs. */

/** The group that a node belongs to, for good. */
export interface Group {
  readonly groupId: string;
  /** Known to the participants of the bootstrap; empty on nodes that joined later. */
  readonly voters: readonly string[];
}

export interface BootstrapProposal {
  /** Becomes the group's id. */
  readonly bootstrapId: string;
  readonly coordinator: string;
  readonly participants: readonly string[];
  readonly voters: readonly string[];
}

/** What is durable of it. A group is never left; a promise is kept until its coordinator says how it ended. */
export interface BootstrapRecord {
  /** This node's Raft ID; empty in version 1 records. */
  readonly selfId: string;
  readonly group: Group | undefined;
  readonly promise: BootstrapProposal | undefined;
}

export type BootstrapBody =
  | { readonly kind: 'proposal'; readonly proposal: BootstrapProposal }
  | {
      readonly kind: 'promise';
      readonly bootstrapId: string;
      readonly promised: boolean;
      /** Set when the node is in a group already. */
      readonly groupId: string;
    }
  | { readonly kind: 'query'; readonly bootstrapId: string }
  | { readonly kind: 'outcome'; readonly bootstrapId: string; readonly committed: boolean };

export interface BootstrapMessage {
  readonly from: string;
  readonly to: string;
  readonly body: BootstrapBody;
}

/** A living member as gossip shows it. */
export interface BootstrapPeer {
  readonly id: string;
  readonly groupId: string;
  readonly expect: number;
}

export type BootstrapEvent =
  | { readonly kind: 'tick'; readonly peers: readonly BootstrapPeer[] }
  | { readonly kind: 'message'; readonly message: BootstrapMessage };

export type BootstrapEffect =
  | { readonly kind: 'persist'; readonly record: BootstrapRecord }
  | { readonly kind: 'send'; readonly message: BootstrapMessage }
  | { readonly kind: 'born'; readonly group: Group }
  /** Nodes of more than one group are in sight. */
  | { readonly kind: 'conflict'; readonly groupIds: readonly string[] };
