/** The response of /api/v1/cluster/split: the progress of the last split, and the plan for the next. */

export interface NodeSplitView {
  readonly node: string;
  /** A split passes through the first four in this order. */
  readonly state: 'dividing' | 'copying' | 'rewriting' | 'done' | 'unavailable';
  /** Shards whose WAL has yet to be copied. */
  readonly walCopies: number;
  /** Blocks that have yet to be rewritten. */
  readonly sharedBlocks: number;
  readonly sharedBytes: number;
  /** The most disk space that the next split takes while it runs. */
  readonly neededBytes: number;
  /** Less the reserve below which the node refuses samples. */
  readonly freeBytes: number;
  /** Workers that can have no shard before the node restarts. */
  readonly idleWorkers: number;
  readonly hasBucket: boolean;
}

export interface SplitView {
  readonly shards: number;
  /** Pending shard transfers between nodes. */
  readonly transfers: number;
  /** Why no split can start now. */
  readonly obstacles: readonly string[];
  readonly nodes: readonly NodeSplitView[];
}
