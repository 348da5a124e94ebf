/**
 * The messages between the control thread and the shard workers. All survive a structured clone; bulk data is sent as
 * bytes whose buffers are transferred.
 */

import type { MessagePort } from 'node:worker_threads';
import type { ScrapeConfig } from '../../collect/scrape/index.ts';
import type { PushWriterChange } from '../../collect/staleness/index.ts';
import type { Problem, Registry } from '../../lib/base/index.ts';
import {
  type CallMessage,
  type LocalCall,
  localCall,
  type WorkerCall,
  workerCall,
} from '../../lib/calls/index.ts';
import type { LabelsFlat, SeriesLimit, UnevenRetention } from '../../lib/model/index.ts';
import type { TracingConfig } from '../../lib/tracing/index.ts';
import type { RemoteStorageSettings } from '../../remote/index.ts';
import type { ClusterState } from '../../storage/shards/index.ts';
import type { GroupUse, StoreSettings } from '../../storage/tsdb/index.ts';
import type { LargeTarget } from './large_targets.ts';
import type { Grants, QuotaReport } from './series_limiter.ts';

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

/** The worker has been sent all targets of these jobs in these shards. */
export interface TargetsSync {
  readonly shards: readonly number[];
  /** Those whose discovery has had a full result. The worker may have jobs that the sender does not know yet. */
  readonly completeJobs: ReadonlySet<string>;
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

/** Serves the channel on the port. */
export const acceptCall: LocalCall<MessagePort, void> = localCall('accept', { deadlineMs: 60_000 });
export const configureCall: LocalCall<ScrapeSettings, void> = localCall('configure', { deadlineMs: 60_000 });
/** The node is stopping: returns when remote write has sent what it can. */
export const flushRemoteWriteCall: LocalCall<void, void> = localCall('flushRemoteWrite');
export const metricsCall: LocalCall<void, Awaited<ReturnType<Registry['getMetricsAsJSON']>>> = localCall(
  'metrics',
);
export const problemsCall: WorkerCall<void, Problem> = workerCall('problems', { deadlineMs: 1_000 });
export const largeTargetsCall: WorkerCall<void, LargeTarget> = workerCall('largeTargets');
/** The grants are applied first. */
export const seriesQuotasCall: WorkerCall<{ grants: Grants }, QuotaReport> = workerCall('seriesQuotas');
export const seriesGroupsCall: WorkerCall<void, GroupUse> = workerCall('seriesGroups');

/** Whatever has a response is a call. */
export type WorkerMessage =
  | CallMessage
  | { readonly type: 'cluster'; readonly state: ClusterState }
  | { readonly type: 'targets'; readonly update: TargetsUpdate }
  | { readonly type: 'markPushed'; readonly change: PushWriterChange }
  | { readonly type: 'targetsSynced'; readonly sync: TargetsSync }
  | {
      readonly type: 'seriesLimits';
      readonly limits: readonly SeriesLimit[];
      readonly fullGroups: readonly string[];
    }
  /** See NodeClock. */
  | { readonly type: 'clock'; readonly clusterOriginMs: number | undefined; readonly confirmedUpToMs: number }
  /** `nodeBytes` is the size of all stores of the node. */
  | { readonly type: 'retention'; readonly uneven: readonly UnevenRetention[]; readonly nodeBytes: number };

/** Responds once the worker has applied the targets that were sent before. */
export const pageTakenCall: LocalCall<void, void> = localCall('targetPageTaken');
