/** A load, which runs in its own thread so that it does not delay the clients that are measured. */
import { once } from 'node:events';
import { Worker } from 'node:worker_threads';

/** The series of a load of writes. */
export const backlogSeries = 200_000;

export type Load =
  | {
      readonly kind: 'writes';
      readonly connections: number;
      /** The samples and the series in one request. */
      readonly samples: number;
      readonly series: number;
      readonly pauseMs: number;
    }
  | {
      readonly kind: 'targets';
      readonly targets: number;
      readonly series: number;
      readonly labelBytes: number;
    }
  /** Targets whose values change at every scrape. They have one series each until the load begins. */
  | {
      readonly kind: 'growth';
      readonly targets: number;
      readonly series: number;
      readonly intervalMs: number;
      /** So many alerting rules fire on each series, with its value in a label. */
      readonly rules: number;
    }
  /** Sums over all series, which the nodes compute in batches. */
  | { readonly kind: 'graphs'; readonly clients: number; readonly series: number }
  /** Every series as a line of 30, 120 or 480 points, all asked of one node. */
  | { readonly kind: 'wide graphs'; readonly clients: number; readonly series: number };

export interface LoadSpec {
  readonly load: Load;
  readonly urls: readonly string[];
  readonly targetsFile: string;
  readonly durationMs: number;
  /** The load begins at the thread's first message. */
  readonly waits?: boolean;
}

export interface LoadOutcome {
  /** Samples, scrapes or graphs, within the duration. */
  done: number;
  /** By status; 0 stands for no response. */
  readonly responses: Record<number, number>;
}

/** Resolves once the load has begun or waits. The thread posts its outcome at the end, and in response to any message. */
export async function startLoad(workerData: LoadSpec): Promise<Worker> {
  const thread = new Worker(new URL('./load_thread.ts', import.meta.url), { workerData });
  await once(thread, 'message');
  return thread;
}
