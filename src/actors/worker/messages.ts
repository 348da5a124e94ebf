/**
 * What the control thread and the shard workers say to each other. Everything here survives a structured clone; bulk
 * travels as bytes whose buffers are transferred.
 */
import type { ShardTable } from '../../cluster/index.ts';
import type { HistogramFields, MatchType } from '../../model/index.ts';
import type { QueryStats } from '../../promql/index.ts';
import type { ReplyTo } from '../../runtime/index.ts';
import type { ScrapeConfig } from '../../scrape/index.ts';
import type { AppendOutcome, StoreSettings } from '../../tsdb/index.ts';
import type { LabelsFlat } from '../flat_labels.ts';
import type { RemoteMessage } from './remote_messages.ts';

/** Where the workers of a node take lines of others: for each of its stores the port of the worker that has it. */
export interface Doors {
  readonly host: string;
  readonly ports: readonly number[];
}

/** Who owns what and who is there, as the control thread knows it. */
export interface ClusterState {
  readonly self: string;
  readonly table: ShardTable;
  readonly live: readonly string[];
  /** Members, dead ones included, that may have data of any shard without the table saying so. */
  readonly unlisted?: readonly string[];
  /** By member: a number that is another one when it has lost its disk, no later than the table says so. */
  readonly disks?: ReadonlyMap<string, number>;
  /** Of other nodes, as far as they have any. */
  readonly doors?: ReadonlyMap<string, Doors>;
  /** No majority of the control group is heard of. */
  readonly isFrozen?: boolean;
  /** The table is this side's own, made without a majority. */
  readonly isProvisional?: boolean;
}

/** What became of a batch that was routed to the owners of its series. */
export interface IngestOutcome extends AppendOutcome {
  /** Samples whose owner could not be reached in time: to be sent again. */
  unavailable: number;
  unavailableReason?: string;
  /** One SampleVerdict per sample of the batch, 255 for a sample whose shard gave none; absent when all are ok. */
  verdicts?: Uint8Array;
  /** An append that was not answered in time may still read the batch: its columns must stay as they are. */
  isHeld?: true;
}

export interface QueryLimits {
  readonly samplesMax: number;
  readonly timeoutMs: number;
  readonly lookbackMs: number;
  /** Bytes of data and results that a query may hold in one place. Default: any number. */
  readonly memoryMax?: number;
}

export interface QuerySpec {
  readonly expr: string;
  readonly startMs: number;
  readonly endMs: number;
  readonly stepMs: number;
  readonly instant: boolean;
  readonly limits: QueryLimits;
  readonly partialResponse: boolean;
  /** Result series at most; 0 = all. */
  readonly seriesMax: number;
  /** Statistics in the answer; `steps`: with the samples of each step. */
  readonly stats?: 'samples' | 'steps';
  /** The plan, with what its operators did, in the answer. Default false. */
  readonly explains?: boolean;
  /** Computes every step anew, and remembers none. Default false. */
  readonly isFresh?: boolean;
  /** The span that it belongs to, as in the HTTP header of that name. Absent: it is not traced. */
  readonly traceparent?: string;
  /** How long it waited for its turn. */
  readonly queueSeconds?: number;
  /** The shard table may be an old one, by which data is missed: the answer says so. */
  readonly isTableOld?: boolean;
}

/** A result ready for the HTTP API. */
export interface AnswerMessage {
  /** UTF-8 JSON of the `data` field. */
  readonly data: Uint8Array<ArrayBuffer>;
  readonly warnings: readonly string[];
  readonly infos: readonly string[];
  /** Of queries. */
  readonly stats?: QueryStats;
}

/** An instant vector as rules need it. */
export interface VectorMessage {
  readonly samples: readonly VectorSampleMessage[];
  readonly warnings: readonly string[];
  /** Data of the present may be missing. */
  readonly isUnsettled: boolean;
  readonly stats?: QueryStats;
}

export interface VectorSampleMessage {
  readonly labels: LabelsFlat;
  /** 0 beside a histogram. */
  readonly value: number;
  readonly histogram?: HistogramFields;
}

/** Raw series, stale markers included, as restoring rules needs them. */
export interface SelectSpec {
  readonly matchers: readonly { readonly type: MatchType; readonly name: string; readonly value: string }[];
  readonly fromMs: number;
  readonly toMs: number;
}

export interface SelectMessage {
  readonly series: readonly {
    readonly labels: LabelsFlat;
    readonly timestamps: Float64Array;
    readonly values: Float64Array;
  }[];
  readonly isIncomplete: boolean;
}

export interface LookupSpec extends Partial<Pick<QuerySpec, 'partialResponse' | 'isTableOld'>> {
  /** `format` and `tree` read no data: they lay an expression out, or give its syntax tree. */
  readonly what: 'series' | 'labelNames' | 'labelValues' | 'valueCounts' | 'exemplars' | 'format' | 'tree';
  /** For label values. */
  readonly label: string;
  /** Of exemplars, `format` and `tree`: one whole expression. Of value counts: the names of labels. */
  readonly selectors: readonly string[];
  readonly fromMs: number;
  readonly toMs: number;
  readonly limit: number;
}

/** One source's targets of a job, as discovery found them. */
export interface GroupMessage {
  readonly source: string;
  readonly targets: readonly LabelsFlat[];
  readonly labels: LabelsFlat;
}

export interface ScrapeSettings {
  readonly configs: readonly ScrapeConfig[];
  /** How long a new owner of a shard needs until all of its targets have been scraped. */
  readonly settleMs: number;
  /** The global one; also the step of subqueries that name none. */
  readonly evaluationIntervalMs: number;
  /** How late a scrape may be and still have the timestamp of its schedule. */
  readonly timestampToleranceMs?: number;
  readonly storage: StoreSettings;
}

export type ReportKind =
  | 'targets'
  | 'droppedTargets'
  | 'metadata'
  | 'targetMetadata'
  | 'cardinality'
  | 'moves';

/** What of a report is wanted; every kind looks at the fields that mean something to it. */
export interface ReportFilter {
  /** Of metadata: this metric family only. */
  readonly metric?: string;
  /** Metrics of metadata, entries of target metadata, entries of each list of cardinality, at most. */
  readonly limit?: number;
  readonly limitPerMetric?: number;
  /** A selector that the labels of targets must pass. */
  readonly matchTarget?: string;
}

/** What an operator has done to all data of a worker. */
export type StoreAction =
  | {
      readonly type: 'delete';
      readonly selectors: readonly string[];
      readonly fromMs: number;
      readonly toMs: number;
    }
  | { readonly type: 'cleanTombstones' }
  /** `path` is a new directory's: each store is copied to a folder in it. */
  | { readonly type: 'snapshot'; readonly path: string };

export type WorkerMessage =
  | { readonly type: 'cluster'; readonly state: ClusterState }
  /** Answered when the committed table, of that version or a newer one, knows of all data that is here. */
  | {
      readonly type: 'declare';
      readonly version: number;
      /** How often others without a majority have begun to have something stored here. */
      readonly timesShared: number;
      readonly replyTo: ReplyTo<void>;
    }
  /** Frames of shards' owners, for this worker's replicas; the answer is a status for each shard. */
  | { readonly type: 'replicate'; readonly payload: Uint8Array; readonly replyTo: ReplyTo<Uint8Array> }
  /** The owner's question of what this worker's replica has; the answer is a digest. */
  | { readonly type: 'compare'; readonly payload: Uint8Array; readonly replyTo: ReplyTo<Uint8Array> }
  | {
      readonly type: 'append';
      readonly shard: number;
      readonly epoch: number;
      readonly bypassOutOfOrder: boolean;
      readonly batch: Uint8Array;
      /** See ShardWrite. */
      readonly placedSince: number;
      /** Somebody will be told that the samples are safe. */
      readonly isPromised: boolean;
      readonly replyTo: ReplyTo<AppendOutcome>;
    }
  | { readonly type: 'ingest'; readonly batch: Uint8Array; readonly replyTo: ReplyTo<IngestOutcome> }
  | RemoteMessage
  | {
      readonly type: 'execute';
      /** For `cancelExecute`. */
      readonly id: number;
      readonly shards: readonly number[];
      readonly payload: Uint8Array;
      readonly deadlineMs: number;
      readonly replyTo: ReplyTo<Uint8Array>;
    }
  /** Makes one answer of those of several workers to one request for a partial aggregate. */
  | {
      readonly type: 'combine';
      readonly answers: readonly Uint8Array[];
      readonly replyTo: ReplyTo<Uint8Array<ArrayBuffer>>;
    }
  | {
      readonly type: 'query';
      readonly id: number;
      readonly spec: QuerySpec;
      readonly replyTo: ReplyTo<AnswerMessage>;
    }
  | {
      readonly type: 'vector';
      readonly id: number;
      readonly spec: QuerySpec;
      readonly replyTo: ReplyTo<VectorMessage>;
    }
  | {
      readonly type: 'lookup';
      readonly id: number;
      readonly spec: LookupSpec;
      readonly replyTo: ReplyTo<AnswerMessage>;
    }
  | { readonly type: 'select'; readonly spec: SelectSpec; readonly replyTo: ReplyTo<SelectMessage> }
  | { readonly type: 'cancel'; readonly id: number }
  | { readonly type: 'cancelExecute'; readonly id: number }
  | { readonly type: 'scrape'; readonly settings: ScrapeSettings; readonly replyTo: ReplyTo<void> }
  | { readonly type: 'groups'; readonly job: string; readonly groups: readonly GroupMessage[] }
  | {
      readonly type: 'report';
      readonly kind: ReportKind;
      readonly filter: ReportFilter;
      readonly replyTo: ReplyTo<Uint8Array>;
    }
  | { readonly type: 'storeAction'; readonly action: StoreAction; readonly replyTo: ReplyTo<void> }
  | { readonly type: 'metrics'; readonly replyTo: ReplyTo<readonly object[]> };

export type ControlMessage =
  /** To the owner of the shard, wherever that is. */
  | {
      readonly type: 'route';
      readonly shard: number;
      readonly epoch: number;
      readonly bypassOutOfOrder: boolean;
      readonly batch: Uint8Array;
      /** See ShardWrite. */
      readonly placedSince: number;
      /** Somebody will be told that the samples are safe. */
      readonly isPromised: boolean;
      readonly deadlineMs: number;
      readonly replyTo: ReplyTo<AppendOutcome>;
    }
  /** To a node that has copies of these shards: what replication/frames.ts encodes. */
  | {
      readonly type: 'copy';
      readonly nodeId: string;
      readonly shards: readonly number[];
      readonly frames: Uint8Array;
      readonly deadlineMs: number;
      readonly replyTo: ReplyTo<readonly Uint8Array[]>;
    }
  /** Has a node's workers execute a payload. */
  | {
      readonly type: 'fetch';
      /** For `cancelFetch`; no two of a node are the same. */
      readonly id: string;
      readonly nodeId: string;
      readonly kind: string;
      readonly shards: readonly number[];
      readonly payload: Uint8Array;
      readonly deadlineMs: number;
      /** See ShardExecution. */
      readonly isReplaceable?: boolean;
      readonly traceparent?: string | undefined;
      readonly replyTo: ReplyTo<readonly Uint8Array[]>;
    }
  /** Nobody waits for the answers any more. */
  | { readonly type: 'cancelFetch'; readonly id: string }
  /** There is data of these shards here that the table doesn't know of. */
  | {
      readonly type: 'foundData';
      readonly shards: readonly number[];
      /** Whose; absent: this node's. */
      readonly nodeId?: string;
      readonly replyTo: ReplyTo<void>;
    }
  /** A replica of these shards is level with their owner, in these epochs, or late. */
  | {
      readonly type: 'changeInSync';
      readonly nodeId: string;
      readonly isInSync: boolean;
      readonly shards: readonly number[];
      readonly epochs: readonly number[];
      /** Of the table that this follows from. */
      readonly version: number;
      readonly replyTo: ReplyTo<void>;
    }
  /** Answered when so many bytes of a shard that has so many copies may be sent to a node that is to have it. */
  | {
      readonly type: 'mayMove';
      readonly bytes: number;
      readonly copies: number;
      readonly replyTo: ReplyTo<void>;
    }
  /** The worker that has these stores takes lines of other nodes' workers there. */
  | {
      readonly type: 'doorOpened';
      readonly stores: readonly number[];
      readonly port: number;
      readonly replyTo: ReplyTo<void>;
    }
  /** All data of these shards is with those who own them in these epochs, one for each shard. */
  | {
      readonly type: 'handedOver';
      readonly shards: readonly number[];
      readonly epochs: readonly number[];
      readonly replyTo: ReplyTo<void>;
    };
