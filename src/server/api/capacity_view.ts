/** The response of `/api/v1/cluster/capacity`. */

export type CapacityResource = 'memory' | 'disk' | 'cpu';

/** What a node holds once the pending transfers are done. */
export interface NodeLoadView {
  readonly replicas: number;
  readonly series: number;
  /** Estimated from the series, without queries and garbage. */
  readonly memoryBytes: number;
  readonly memoryLimitBytes: number;
  readonly diskBytes: number;
  /** The node's part of the disk, less the reserve and other programs' files. */
  readonly diskLimitBytes: number;
}

export interface NodeCapacityView {
  readonly node: string;
  readonly zone: string;
  /** Null for a node that the request adds. */
  readonly now: (NodeLoadView & { readonly cpuCores: number; readonly cpuLimitCores: number }) | null;
  /** Only with `add` or `without`. Null for a node that the request removes. */
  readonly after?: NodeLoadView | null;
}

/**
 * - `rebuilt`: the other nodes have room for all replicas.
 * - `fewer_replicas`: all data stays available, but too few nodes are left for all replicas.
 * - `no_room`: all data stays available, but some replicas would not fit.
 * - `unavailable`: some data has no other replica.
 */
export type LossOutcome = 'rebuilt' | 'fewer_replicas' | 'no_room' | 'unavailable';

export interface CapacityView {
  readonly state: 'ok' | 'warning';
  /** The verdict in one sentence, and the reasons for it. */
  readonly summary: string;
  readonly details: readonly string[];
  /** `used` is 1 where the node refuses series or samples, or has no CPU left. */
  readonly scarcest: { readonly resource: CapacityResource; readonly node: string; readonly used: number };
  readonly series: number;
  readonly moreSeries: number;
  readonly nodesNeeded: number;
  readonly nodeLoss: LossOutcome;
  /** Null without zones. */
  readonly zoneLoss: LossOutcome | null;
  /** The disk space that all replicas together are expected to take in `days`. Null with too little history. */
  readonly diskForecast: { readonly days: number; readonly bytes: number } | null;
  /** The shards that are too large for every node. */
  readonly oversizedShards: readonly number[];
  readonly nodes: readonly NodeCapacityView[];
  /** Only with `add` or `without`. */
  readonly change?: {
    readonly replicasToMove: number;
    readonly bytesToMove: number;
    readonly replicasWithoutRoom: number;
    /** One sentence about whether the nodes are enough afterwards. */
    readonly summary: string;
  };
  /** Oldest first, as the responding node saw them. */
  readonly events: readonly {
    readonly timeMs: number;
    readonly node: string;
    readonly kind: 'joined' | 'left';
  }[];
}
