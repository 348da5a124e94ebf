/** Continuous work that one node does outside the cluster, on its behalf. See docs/design/health.md. */

export interface Destination {
  /** Lets another node find it in its own configuration. Never used as an address. */
  readonly name: string;
  /** For the status, such as `the bucket`. */
  readonly title: string;
}

export interface OutsideWork {
  /** The destinations that do not respond to this node. */
  failing(): readonly Destination[];
  /**
   * Makes a request that changes nothing. Rejects if there is no response. Resolves with false if the response is a
   * refusal, or if this node has no such destination.
   */
  reaches(name: string, signal: AbortSignal): Promise<boolean>;
}
