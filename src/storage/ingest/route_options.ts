export interface RouteOptions {
  /** An earlier attempt may have stored some of the samples. */
  readonly isRepeated?: boolean;
  /** Set for a handoff. The samples are merged at any age, under this epoch. */
  readonly handOverEpoch?: number;
  /**
   * With `handOverEpoch`, see AppendOptions. With `hasSenders`, these are held samples that an owner resends,
   * and `lastDeletion` applies.
   */
  readonly isLate?: boolean;
  /** With `handOverEpoch`, for stored samples: the last deletion that was applied to them. The owner applies later ones. */
  readonly lastDeletion?: number | undefined;
  /**
   * For scrapes and rule results: the last deletion that was known at their first attempt. That attempt may have been
   * stored and then deleted, so later deletions apply to a resend. Not for clients, who may have seen a deletion
   * complete that this node does not know yet.
   */
  readonly knownDeletion?: number;
  /** The client gets an acknowledgement, so the required number of replicas must have the samples. */
  readonly isPromised?: boolean;
  /** No client waits for the result, so the write may be delayed to save work. */
  readonly mayWait?: boolean;
  /** Series may have the sender label, so the owner chooses between redundant senders. */
  readonly hasSenders?: boolean;
  /** See AppendOptions. */
  readonly isRuleResult?: boolean;
}
