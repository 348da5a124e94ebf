/**
 * The messages between the control thread and the shard workers. All survive a structured clone; bulk data is sent as
 * bytes whose buffers are transferred.
 */

import type { MessagePort } from 'node:worker_threads';
import type { ReplaySpec } from '../../alerts/replay/index.ts';
import type { ScrapeConfig } from '../../collect/scrape/index.ts';
import type { PushTakeover } from '../../collect/staleness/index.ts';
import type { CallMessage } from '../../lib/calls/index.ts';
import type {
  BucketAction,
  BucketOutcome,
  LabelsFlat,
  SeriesLimit,
  SeriesScope,
  UnevenRetention,
} from '../../lib/model/index.ts';
import type { ReplyTo } from '../../lib/runtime/index.ts';
import type { TracingConfig } from '../../lib/tracing/index.ts';
import type { ExploreSpec } from '../../query/explore/index.ts';
import type { LookupSpec, QuerySpec, ResponseMessage } from '../../query/serving/index.ts';
import type { RemoteStorageSettings } from '../../remote/index.ts';
import type { IngestOutcome } from '../../storage/ingest/index.ts';
import type { ClusterState, DeletionBounds, RemoteMessage, StoreAction } from '../../storage/shards/index.ts';
import type { StoreSettings } from '../../storage/tsdb/index.ts';
import type { RuleMessage } from '../rules/messages.ts';
import type { Grants } from './series_limiter.ts';

/** One source's targets of a job, as discovery found them. */
export interface GroupMessage {
  readonly source: string;
  readonly targets: readonly LabelsFlat[];
  readonly labels: LabelsFlat;
  /** See TargetGroup. */
  readonly isLocal?: true;
  readonly isUnread?: true;
}

/** Positions `offset` to `end` of a list of `total` groups. Each part is a new group or a range of the previous list. */
export interface GroupsDelta {
  readonly offset: number;
  readonly end: number;
  readonly total: number;
  readonly parts: readonly (GroupMessage | { readonly from: number; readonly to: number })[];
}

/** Changes to the targets of one job that a worker scrapes. */
export interface TargetsUpdate {
  readonly job: string;
  /** With their discovered labels. */
  readonly added: readonly { readonly id: number; readonly labels: LabelsFlat; readonly isLocal: boolean }[];
  readonly removed: readonly number[];
  /** Not empty if the job exceeds its `target_limit`. */
  readonly refusal: string;
}

/** The worker has been sent all targets in these shards, except those of jobs whose discovery has no full result yet. */
export interface TargetsSync {
  readonly shards: readonly number[];
  readonly incompleteJobs: readonly string[];
}

export interface ScrapeSettings {
  readonly configs: readonly ScrapeConfig[];
  /** See LoadedConfig. */
  readonly isPartial?: boolean;
  /** How long a new owner of a shard needs until all of its targets have been scraped. */
  readonly settleMs: number;
  /** The global evaluation interval, which is also the default subquery step. */
  readonly evaluationIntervalMs: number;
  /** How late a scrape may be and still get its scheduled timestamp. */
  readonly timestampToleranceMs?: number;
  readonly storage: StoreSettings;
  readonly remoteStorage?: RemoteStorageSettings;
  readonly tracing?: TracingConfig | undefined;
}

export type ReportKind =
  | 'targets'
  | 'metadata'
  | 'targetMetadata'
  | 'cardinality'
  | 'shardSizes'
  | 'problems'
  | 'bucket'
  | 'retention'
  | 'scrub'
  | 'startScrub'
  | 'senders'
  | 'refusedSeries'
  | 'largeTargets'
  | 'split'
  | 'seriesQuotas'
  | 'seriesGroups'
  | 'moves';

/** An item of the `shardSizes` report. */
export interface ShardSize {
  readonly shard: number;
  /** The number of series in the head. */
  readonly series: number;
  /** The size of the local blocks. */
  readonly bytes: number;
}

/** Filters a report. Each kind of report uses the fields that apply to it. */
export interface ReportFilter {
  readonly scope?: SeriesScope | undefined;
  /** Restricts metadata to this metric family. */
  readonly metric?: string;
  /**
   * The maximum number of metrics in metadata, of entries in target metadata, or of entries in each cardinality list.
   */
  readonly limit?: number;
  readonly limitPerMetric?: number;
  /** Restricts refused series to these metric names. */
  readonly metrics?: readonly string[] | undefined;
  /** The query to cancel. */
  readonly queryId?: string;
  /** Series quota grants, applied before the report is built. */
  readonly grants?: Grants;
  /** A selector that the labels of targets must pass. */
  readonly matchTarget?: string;
  /** How the rules report includes alerts. */
  readonly alerts?: 'none' | 'parts';
}

export type WorkerMessage =
  | { readonly type: 'cluster'; readonly state: ClusterState }
  /** Responds when the committed table, of that version or a newer one, lists all data that this worker has. */
  | {
      readonly type: 'declare';
      readonly version: number;
      /** How many times an owner without a quorum has started to replicate to this node. */
      readonly timesShared: number;
      readonly replyTo: ReplyTo<void>;
    }
  /** A bulk transfer request for one of this worker's shards. */
  | {
      readonly type: 'transfer';
      readonly payload: Uint8Array;
      readonly replyTo: ReplyTo<Uint8Array<ArrayBuffer>>;
    }
  /** Serves the channel on this port. */
  | { readonly type: 'accept'; readonly port: MessagePort; readonly replyTo: ReplyTo<void> }
  | { readonly type: 'ingest'; readonly batch: Uint8Array; readonly replyTo: ReplyTo<IngestOutcome> }
  | RemoteMessage
  | {
      readonly type: 'query';
      readonly id: number;
      readonly spec: QuerySpec;
      readonly replyTo: ReplyTo<ResponseMessage>;
    }
  | {
      readonly type: 'lookup';
      readonly id: number;
      readonly spec: LookupSpec;
      readonly replyTo: ReplyTo<ResponseMessage>;
    }
  | {
      readonly type: 'replay';
      readonly id: number;
      readonly spec: ReplaySpec;
      readonly replyTo: ReplyTo<ResponseMessage>;
    }
  | {
      readonly type: 'explore';
      readonly id: number;
      readonly spec: ExploreSpec;
      readonly replyTo: ReplyTo<ResponseMessage>;
    }
  | RuleMessage
  | CallMessage
  | { readonly type: 'cancel'; readonly id: number }
  | { readonly type: 'scrape'; readonly settings: ScrapeSettings; readonly replyTo: ReplyTo<void> }
  /** The node is stopping: answered when the scrapes in flight are stored. */
  | { readonly type: 'drainScrapes'; readonly replyTo: ReplyTo<void> }
  /** The node is stopping: answered when remote write has sent what it can. */
  | { readonly type: 'flushRemoteWrite'; readonly replyTo: ReplyTo<void> }
  | { readonly type: 'targets'; readonly update: TargetsUpdate }
  | { readonly type: 'markPushed'; readonly takeover: PushTakeover }
  | { readonly type: 'targetsSynced'; readonly sync: TargetsSync }
  | {
      readonly type: 'report';
      readonly kind: ReportKind;
      readonly filter: ReportFilter;
      readonly replyTo: ReplyTo<Uint8Array>;
    }
  | {
      readonly type: 'seriesLimits';
      readonly limits: readonly SeriesLimit[];
      readonly fullGroups: readonly string[];
    }
  /** See NodeClock. */
  | { readonly type: 'clock'; readonly clusterOriginMs: number | undefined; readonly confirmedUpToMs: number }
  /** `nodeBytes` is the size of all stores of the node. */
  | { readonly type: 'retention'; readonly uneven: readonly UnevenRetention[]; readonly nodeBytes: number }
  | {
      readonly type: 'storeAction';
      readonly action: StoreAction;
      readonly replyTo: ReplyTo<DeletionBounds | undefined>;
    }
  | { readonly type: 'bucketAction'; readonly action: BucketAction; readonly replyTo: ReplyTo<BucketOutcome> }
  | { readonly type: 'metrics'; readonly replyTo: ReplyTo<readonly object[]> };
