import type { AlertingRule } from './alerting_rule.ts';

/** One rule group's connection to the state that outlives it on this node. */
export interface SharedGroupState {
  /** Another node may be running the group, so alerting rules neither advance nor send. */
  readonly isSuspended: boolean;
  /** A firing alert is sent with at least this lifetime, so that it does not expire during a failover. */
  readonly lifetimeMinMs: number;
  /** Names the group's alerting rules, at its start and after each reload. */
  attach(rules: readonly AlertingRule[]): void;
  /** Gives the rules their saved alerts if another node may have run the group since the last call; returns whether so. */
  takeOver(): boolean;
  /** Saves the rule's state transitions. Never rejects: what could not be saved is saved by the next call. */
  save(rule: AlertingRule): Promise<void>;
  /** Removes the state of a group that is no longer configured. Never rejects. */
  clear(): Promise<void>;
}
