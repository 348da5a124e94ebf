/** What a backup keeps besides samples: the silences, pushed groups and rule groups that the Raft group holds. */

export interface PushedGroup {
  /** The stored form, in base64. */
  readonly group: string;
  readonly expiresAtMs: number;
}

export interface BackedUpState {
  /** As they are stored; only the cluster reads them. */
  readonly silences: readonly object[];
  readonly pushedGroups: readonly PushedGroup[];
  /** Those of the rules API. Absent before release 0.4.0. */
  readonly ruleGroups?: readonly object[];
}

export type StateItem =
  | { readonly silence: object }
  | { readonly pushedGroup: PushedGroup }
  | { readonly ruleGroup: object };

/** An item that the cluster has already is `present`, and stays as it is there. */
export type StateOutcome = 'added' | 'present' | 'expired';

/** The node's side. */
export interface StateKeeper {
  /** Includes every acknowledged change, or rejects. */
  read(): Promise<BackedUpState>;
  /** Resolves with the reason if the item is invalid or exceeds a limit. */
  restore(item: StateItem): Promise<{ readonly outcome: StateOutcome } | { readonly refusal: string }>;
}
