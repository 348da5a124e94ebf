/** What an import reads from: samples in the order that the cluster stores best, period by period and shard by shard. */
import type { SeriesColumns } from '../../../lib/model/index.ts';
import type { BlockSpan } from '../../../storage/tsdb/index.ts';

export const dayMs = 86_400_000;
/** A series' group is its shard modulo this. */
export const groupCount = 128;

/** How a server's own count of some samples compares with those that it has sent. Neither includes staleness markers. */
export interface Agreement {
  counted: number;
  received: number;
  /** Describes the first request for which they differ. */
  difference: string | undefined;
}

/** One or several days of blocks or of a file, or the head. */
export interface Part {
  readonly name: string;
  /** Equal in a later run only if the part has the same samples. */
  readonly key: string;
  /** Whole days, or two hours of the current day; absent for the head. */
  readonly span?: BlockSpan;
  /** An estimate. */
  readonly samples: number;
  /** If present, makes the part readable until another is fetched. `onProgress` receives a description of how far it is. */
  readonly fetch?: (onProgress: (activity: string) => void) => Promise<Agreement | undefined>;
  /** Can be called again. The columns are valid until the next series. With `isUpEnough`, it may leave out other metrics than `up`. */
  read(group: number, isUpEnough?: boolean): Iterable<SeriesColumns>;
}

/** At `atMs`, a server listed series shortly after `oldestMs`. */
export interface HistoryStart {
  readonly oldestMs: number;
  readonly atMs: number;
}

export interface Source {
  /** For example "3 blocks and the WAL". */
  readonly description: string;
  /** Size on disk, where that says something about the size in the cluster; otherwise 0. */
  readonly bytes: number;
  /** Newest first, because recent history is what users look at first. */
  readonly parts: readonly Part[];
  /** What the import will need, for the user. */
  readonly needs?: string;
  /** For a server: where its history began, and up to when its samples are compared with its counts. */
  readonly start?: HistoryStart | undefined;
  readonly closedMs?: number;
  close(): void;
}

export function dayName(day: number): string {
  return new Date(day * dayMs).toISOString().slice(0, 10);
}
