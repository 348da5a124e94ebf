/** Decides which `remote_read` sources a query reads, and for which times. */

import { remoteReadConfig } from '../../formats/remote/index.ts';
import { errorText, type Registry } from '../../lib/base/index.ts';
import type { SeriesColumns } from '../../lib/model/index.ts';
import { type ExternalSeries, type ExternalSources, joinRepeated } from '../../query/distributed/index.ts';
import { QueryError, type SelectRequest } from '../../query/promql/index.ts';
import type { HostedShards } from '../../storage/shards/index.ts';
import type { EndpointDeps } from '../endpoint.ts';
import { withNames } from '../names.ts';
import type { RemoteStorageSettings } from '../settings.ts';
import { ReadMetrics } from './metrics.ts';
import { Source } from './source.ts';

export interface ReaderDeps extends EndpointDeps {
  readonly hosted: Pick<HostedShards, 'hosted' | 'store'>;
  readonly registry: Registry;
}

const localStartMaxAgeMs = 10_000;

export class RemoteReader {
  readonly #deps: ReaderDeps & { readonly metrics: ReadMetrics };
  #sources: Source[] = [];
  #localStart = { timeMs: 0, knownMs: Number.NEGATIVE_INFINITY };

  constructor(deps: ReaderDeps) {
    this.#deps = { ...deps, metrics: new ReadMetrics(deps.registry, deps.clock) };
  }

  configure({ read, externalLabels }: Pick<RemoteStorageSettings, 'read' | 'externalLabels'>): void {
    this.stop();
    this.#sources = withNames(read, remoteReadConfig.initial()).map(
      (config) => new Source(config, externalLabels, this.#deps),
    );
  }

  stop(): void {
    for (const source of this.#sources.splice(0)) source.retire();
  }

  readonly sources: ExternalSources = (reads) =>
    this.#sources.length === 0 ? undefined : reads().then((planned) => this.#forQuery(planned));

  #forQuery(planned: readonly Pick<SelectRequest, 'matchers' | 'fromMs'>[]): ExternalSeries | undefined {
    const localStartMs = this.#localStartMs();
    const untilMs = (source: Source): number =>
      source.config.readRecent ? Number.POSITIVE_INFINITY : localStartMs;
    const sourcesOf = ({ matchers, fromMs }: (typeof planned)[number]): Source[] =>
      this.#sources.filter((source) => source.serves(matchers) && fromMs <= untilMs(source));
    if (planned.every((read) => sourcesOf(read).length === 0)) return undefined;
    const warnings = new Set<string>();
    const read = async (
      source: Source,
      request: SelectRequest,
      signal: AbortSignal,
    ): Promise<readonly SeriesColumns[]> => {
      try {
        const toMs = Math.min(request.toMs, untilMs(source));
        return joinRepeated(await source.select({ ...request, toMs }, signal));
      } catch (error) {
        signal.throwIfAborted();
        // The query has reached a limit of its own.
        if (error instanceof QueryError) throw error;
        warnings.add(`remote_read: ${source.url}: ${errorText(error)}`);
        return [];
      }
    };
    return {
      warnings,
      select: (request, signal) =>
        Promise.all(sourcesOf(request).map((source) => read(source, request, signal))),
    };
  }

  /** The oldest sample of this worker's shards, which is no older than the cluster's. Without samples, the present. */
  #localStartMs(): number {
    const { hosted, clock } = this.#deps;
    const nowMs = clock.monotonicMs();
    if (nowMs - this.#localStart.knownMs > localStartMaxAgeMs) {
      const starts = hosted.hosted.flatMap((shard) => hosted.store(shard)?.stats().minTimeMs ?? []);
      this.#localStart = { timeMs: Math.min(...starts), knownMs: nowMs };
    }
    return Math.min(this.#localStart.timeMs, clock.nowMs());
  }
}
