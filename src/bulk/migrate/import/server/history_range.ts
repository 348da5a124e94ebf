/** Finds the time in which a server has selected samples. The label API proposes it, and a search for samples covers the rest. */
import type { TimeRange } from '../../../../formats/prometheus_files/index.ts';
import type { Scope } from '../scope.ts';
import { dayMs } from '../source.ts';
import { LabelApi } from './label_api.ts';
import { lengthOf } from './protocol.ts';
import type { SampleSearch } from './sample_search.ts';
import type { ServerConfig } from './server_config.ts';
import { SourceError } from './source_error.ts';
import type { SourceServer } from './source_server.ts';

/** A range of up to this length is read without looking for its samples first. */
const shortMs = 3_600_000;
/** How far before the retention the import looks for samples that it would drop. */
const expiredSearchMs = 5 * 365 * dayMs;

interface Access {
  readonly server: SourceServer;
  readonly config: ServerConfig | undefined;
  readonly search: SampleSearch;
  readonly signal: AbortSignal;
}

interface History {
  /** Includes all selected samples that the cluster would keep. Undefined if there are none. */
  readonly range: TimeRange | undefined;
  /** When the listed series begin. */
  readonly listedFromMs: number | undefined;
}

/** Also notes in the findings where the samples begin that are older than the cluster's retention. */
export async function findHistory(access: Access, scope: Scope): Promise<History> {
  const { stored, selected, cluster, matchers } = scope;
  const whole = {
    minMs: Math.ceil(stored.minMs),
    maxMs: Math.floor(selected.maxMs === Infinity ? cluster.nowMs : stored.maxMs),
  };
  const labels = new LabelApi(access.server, access.signal);
  const isShort = lengthOf(whole) <= shortMs + 1;
  const listedFromMs = isShort ? undefined : await labels.oldestWithin(whole);
  await findExpired(access, scope, listedFromMs ?? (isShort ? whole.minMs : whole.maxMs));
  if (isShort) return { range: whole.minMs > whole.maxMs ? undefined : whole, listedFromMs };
  const minMs =
    (await oldestBefore(access, scope, whole.minMs, listedFromMs ?? whole.maxMs + 1)) ?? listedFromMs;
  if (minMs === undefined) return { range: undefined, listedFromMs };
  const listedToMs = (await labels.newestWithin({ ...whole, minMs })) ?? whole.maxMs;
  const laterMs = await access.search.any(matchers, { ...whole, minMs: listedToMs + 1 });
  return { range: { minMs, maxMs: laterMs === undefined ? listedToMs : whole.maxMs }, listedFromMs };
}

/**
 * Searches from `minMs` to before `untilMs`. A Prometheus with `remote_read` would load the whole history of other servers
 * for that. Its own samples precede `listedMs` by no more than its out-of-order window, so the search ends there.
 */
function oldestBefore(
  { search, config }: Access,
  { matchers, findings }: Scope,
  minMs: number,
  untilMs: number,
  listedMs = untilMs,
): Promise<number | undefined> {
  const ownFromMs = config?.hasRemoteRead ? listedMs - config.outOfOrderWindowMs : minMs;
  if (config?.hasRemoteRead)
    findings.notes.add(
      "The import covers the server's own history, and not that of its remote_read sources.",
    );
  return search.oldest(matchers, { minMs: Math.max(minMs, ownFromMs), maxMs: untilMs - 1 });
}

/** `keptFromMs` is where the listed series begin within the retention. */
async function findExpired(access: Access, scope: Scope, keptFromMs: number): Promise<void> {
  const { selected, stored, findings, matchers } = scope;
  const maxMs = Math.floor(Math.min(stored.minMs - 1, selected.maxMs));
  const minMs = Math.max(0, Math.ceil(selected.minMs), maxMs - expiredSearchMs);
  const listedMs = await new LabelApi(access.server, access.signal, matchers)
    .oldestWithin({ minMs, maxMs })
    .catch((error: unknown) => {
      // Not every server takes the user's selectors here, and the search for samples covers the same time.
      if (error instanceof SourceError && error.kind !== 'transient') return undefined;
      throw error;
    });
  const unlistedMs = await oldestBefore(access, scope, minMs, listedMs ?? maxMs + 1, listedMs ?? keptFromMs);
  findings.oldestExpiredMs = unlistedMs ?? listedMs ?? Infinity;
}
