/** The HTTP API as a test uses it: typed as far as the tests read it, every call with a deadline. */
import { until, waitMs } from '../../src/lib/base/testing/until.ts';

export interface VectorSample {
  readonly metric: Readonly<Record<string, string>>;
  readonly value: readonly [number, string];
}

export interface QueryResponse {
  readonly status: string;
  readonly errorType?: string;
  readonly error?: string;
  readonly data: { readonly resultType: string; readonly result: readonly VectorSample[] };
  readonly warnings?: readonly string[];
}

export interface TargetView {
  readonly labels: Readonly<Record<string, string>>;
  readonly health: string;
  readonly scrapeUrl: string;
  readonly fetchedBy?: string;
  readonly fetchReason?: string;
  readonly node: string;
  readonly lastScrape: string;
}

export interface ClusterResponse {
  readonly leader: string | null;
  readonly frozen: boolean;
  readonly notifier: string | null;
  readonly version: number;
  readonly placement: readonly { readonly job: string }[];
  readonly shards: readonly {
    readonly owner: string;
    readonly holders: readonly string[];
    readonly replicas: readonly string[];
    readonly inSync: readonly string[];
  }[];
  readonly movements: readonly {
    readonly from: string;
    readonly to: string;
    readonly progress: { readonly bytesDone: number } | null;
  }[];
  readonly members: readonly {
    readonly id: string;
    readonly state: string;
    readonly status: string;
    readonly shards: number;
  }[];
}

export interface Received {
  readonly atMs: number;
  readonly payload: {
    readonly version: string;
    readonly status: string;
    readonly receiver: string;
    /** The sender's own URL. */
    readonly externalURL: string;
    readonly groupLabels: Readonly<Record<string, string>>;
    readonly alerts: readonly {
      readonly status: string;
      readonly startsAt: string;
      readonly labels: Readonly<Record<string, string>>;
    }[];
  };
}

async function getJson<T>(url: string): Promise<T> {
  const response = await fetch(url, { signal: AbortSignal.timeout(waitMs) });
  return (await response.json()) as T;
}

/** Accepts a partial result, as the UI does, so the caller must look at `warnings`. */
export function query(base: string, expr: string, atSeconds?: number): Promise<QueryResponse> {
  const parameters = new URLSearchParams({ query: expr, partial_response: 'true' });
  if (atSeconds !== undefined) parameters.set('time', String(atSeconds));
  return getJson(`${base}/api/v1/query?${parameters}`);
}

export async function targets(base: string): Promise<readonly TargetView[]> {
  const reply = await getJson<{ data: { activeTargets: TargetView[] } }>(
    `${base}/api/v1/targets?state=active`,
  );
  return reply.data.activeTargets;
}

export async function cluster(base: string): Promise<ClusterResponse> {
  return (await getJson<{ data: ClusterResponse }>(`${base}/api/v1/cluster`)).data;
}

/** What a companion's webhook was sent so far. */
export function received(companionUrl: string): Promise<readonly Received[]> {
  return getJson(`${companionUrl}/received`);
}

/**
 * Returns the present time in seconds, once queries at that time have their final result. A sample has the time at which
 * its scrape began, and is stored any time later. A target's scrapes follow each other, so a later `up` proves that it is.
 */
export async function settledTime(base: string): Promise<number> {
  const atSeconds = Date.now() / 1000;
  await until('a later scrape of every target', async () => {
    const { data, warnings } = await query(base, `min(timestamp(up)) > ${atSeconds}`);
    return warnings === undefined && data.result.length > 0 ? true : undefined;
  });
  return atSeconds;
}
