import type { AlertingRule } from './alerting_rule.ts';

/** One rule group's connection to the state that outlives it on this node. */
export interface SharedGroupState {
  /** Another node may be running the group, so alerting rules neither advance nor send. */
  readonly isSuspended: boolean;
  /** A firing alert is sent with at least this lifetime, so that it does not expire during a failover. */
  readonly lifetimeMinMs: number;
  /** Names the group's alerting rules, at its start and after each reload. */
  attach(rules: readonly AlertingRule[]): void;
  /** Another node may have run the group since the last `loadState`. */
  readonly mustLoadState: boolean;
  /** Gives the rules their saved alerts and holds. */
  loadState(): Promise<void>;
  /** Saves the rule's state transitions. Never rejects: false means that the next call has to save them. */
  save(rule: AlertingRule): Promise<boolean>;
  /** Saves since when each rule's results have been incomplete. Never rejects. */
  saveHolds(): Promise<void>;
  /** Removes the state of rules that are no longer configured. Never rejects. */
  prune(): Promise<void>;
  /** Removes the state of a group that is no longer configured. Never rejects. */
  clear(): Promise<void>;
}

/** For a group whose state lives in memory only. */
export const unsharedState: SharedGroupState = {
  isSuspended: false,
  lifetimeMinMs: 0,
  mustLoadState: false,
  attach: () => undefined,
  loadState: async () => undefined,
  save: async () => true,
  saveHolds: async () => undefined,
  prune: async () => undefined,
  clear: async () => undefined,
};
