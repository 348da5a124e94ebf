/** The messages between the control thread and an import thread. */
import type { RuleGroupConfig } from '../../../alerts/rules/index.ts';
import type { HistoryStart, ServerSettings } from '../../../bulk/migrate/index.ts';
import type { EntryUpdate, KeyedEntry } from '../../../cluster/index.ts';
import type { Intake, Range, Skipped } from '../machine/state.ts';
import type { SeamSettings } from './origins.ts';
import type { SourceSize, Survey } from './server_state.ts';

export interface ThreadSettings {
  readonly server: ServerSettings;
  readonly version: string;
  readonly temporaryDirectory: string;
  /** It reads all series, which can wait for scrapes. Pushed samples and alerts cannot, because rules need them. */
  readonly isBulk: boolean;
}

export interface CopyRequest {
  readonly from: { readonly url: string } | { readonly directory: string; readonly modifiedMs: number };
  readonly range: Range;
  /** Default: all series. */
  readonly selectors?: readonly string[] | undefined;
  readonly seam: SeamSettings;
  /** For the history of a server, which is compared with the server's counts and with its `start`. */
  readonly verification?: { readonly start: HistoryStart | undefined };
  /** For the advice on skipped history. */
  readonly unscrapedUntilMs?: number | undefined;
}

export interface CopyProgress {
  /** The samples from this time to the end of the range are stored. */
  readonly completeFromMs: number;
  readonly oldestMs: number;
  readonly share: number;
  readonly start?: HistoryStart | undefined;
  /** The first of the result's. */
  readonly damage?: string | undefined;
  readonly skipped?: Skipped | undefined;
  /** Why the cluster does not take or give samples at present, such as a shard without an owner. */
  readonly retryReason?: string;
}

export interface CopyResult {
  /** The metrics and jobs of the series that were pushed to Prometheus, although it scrapes their job. */
  readonly pushedMetrics: readonly string[];
  readonly pushedJobs: readonly string[];
  /** The files that could not be read, and the series that could not be stored. */
  readonly damage: readonly string[];
  /** With `verification`: the samples that the server has counted, and those that it has sent. */
  readonly agreement?: { readonly counted: number; readonly received: number };
  /** Set if the copy has stopped because the server has lost history. */
  readonly loss?: string;
}

export interface AlertsRequest {
  readonly urls: readonly string[];
  readonly groups: readonly RuleGroupConfig[];
  readonly intervalDefaultMs: number;
  /** The saved alerts. */
  readonly entries: readonly KeyedEntry[];
}

/** What a thread does on request. */
export interface Tasks {
  copy(
    request: CopyRequest,
    onProgress: (progress: CopyProgress) => void,
    memoryShare: number,
  ): Promise<CopyResult>;
  survey(url: string): Promise<Survey>;
  families(url: string): Promise<string[] | undefined>;
  size(url: string): Promise<SourceSize>;
  intake(url: string): Promise<Intake>;
  /** Returns the updates that make the saved alerts those of the servers. */
  alerts(request: AlertsRequest): Promise<EntryUpdate[]>;
}

export type ToThread =
  | {
      readonly type: 'task';
      readonly id: number;
      readonly name: keyof Tasks;
      readonly request: unknown;
      readonly memoryShare: number;
    }
  | { readonly type: 'transferred'; readonly id: number; readonly status: number; readonly body: Uint8Array };

export type FromThread =
  | { readonly type: 'done'; readonly id: number; readonly result: unknown }
  | { readonly type: 'failed'; readonly id: number; readonly error: string }
  | { readonly type: 'progress'; readonly id: number; readonly progress: CopyProgress }
  /** A request of the bulk transfer protocol. */
  | { readonly type: 'transfer'; readonly id: number; readonly body: Uint8Array };
