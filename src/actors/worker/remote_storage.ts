/** A worker's `remote_write`, `remote_read` and agent mode. Their module is loaded when a configuration first uses them. */
import type { Clock, Destination, Logger, OutsideWork, Registry, Timer } from '../../lib/base/index.ts';
import { type BatchMetadata, sentMetadata } from '../../lib/model/index.ts';
import type { ExternalSources } from '../../query/distributed/index.ts';
import type { RemoteReader, RemoteStorageSettings, RemoteWriter } from '../../remote/index.ts';
import type { ClusterView, HostedShards } from '../../storage/shards/index.ts';
import type { ShardReader } from '../../storage/tsdb/index.ts';
import type { ScrapeManager } from '../scrape/scrape_manager.ts';
import { storedMetadata } from './stored_metadata.ts';
import { heartbeatsIn } from './writer_storage.ts';

interface Deps {
  readonly view: ClusterView;
  readonly hosted: HostedShards;
  readonly scrapes: Pick<ScrapeManager, 'metadata'>;
  /** The readers that merge remote read series with the cluster's. */
  readonly readers: readonly { externalSources: ExternalSources | undefined }[];
  readonly workers: number;
  readonly version: string;
  readonly clock: Clock;
  readonly log: Logger;
  readonly registry: Registry;
}

export class RemoteStorage implements OutsideWork {
  readonly #deps: Deps;
  #writer: RemoteWriter | undefined;
  #reader: RemoteReader | undefined;
  #agent: Timer | undefined;
  #isStopped = false;

  constructor(deps: Deps) {
    this.#deps = deps;
  }

  async configure(settings: RemoteStorageSettings | undefined): Promise<void> {
    if (settings === undefined) return;
    const { write, read, agent, externalLabels, nameScheme } = settings;
    if (write.length + read.length === 0 && (this.#writer ?? this.#reader) === undefined) return;
    const { RemoteReader, RemoteWriter, deleteSentSamples } = await import('../../remote/index.ts');
    if (this.#isStopped) return;
    if (write.length > 0)
      this.#writer ??= new RemoteWriter({
        ...this.#deps,
        typeAndUnitLabels: settings.typeAndUnitLabels,
        metadata: () => this.#metadata(),
        heartbeats: () => heartbeatsIn(this.#deps.hosted),
      });
    if (read.length > 0) this.#reader ??= new RemoteReader(this.#deps);
    const writer = this.#writer;
    writer?.configure(write, { externalLabels, nameScheme });
    this.#reader?.configure(settings);
    for (const reader of this.#deps.readers) reader.externalSources = this.#reader?.sources;
    if (agent !== undefined && writer !== undefined)
      this.#agent ??= deleteSentSamples(agent, {
        ...this.#deps,
        sentBeforeMs: (store) => writer.sentBeforeMs(store),
      });
  }

  /** To be called when the shard table changes, and when a shard is opened. */
  reconcile(): void {
    this.#writer?.reconcile();
  }

  handoffNotes(store: ShardReader): readonly BatchMetadata[] {
    return this.#writer?.handoffNotes(store) ?? [];
  }

  failing(): Destination[] {
    return this.#writer?.failing() ?? [];
  }

  async reaches(name: string, signal: AbortSignal): Promise<boolean> {
    return this.#writer?.reaches(name, signal) ?? false;
  }

  async flush(): Promise<void> {
    await this.#writer?.flush();
  }

  stop(): void {
    this.#isStopped = true;
    this.#agent?.cancel();
    this.#writer?.stop();
    this.#reader?.stop();
  }

  #metadata(): ReadonlyMap<string, BatchMetadata> {
    const { scrapes, hosted } = this.#deps;
    const all = new Map<string, BatchMetadata>();
    for (const { families } of scrapes.metadata())
      for (const { family: metric, type, help, unit } of families)
        if (!all.has(metric)) all.set(metric, { metric, type, help, unit });
    for (const stored of storedMetadata(hosted)) {
      const entry = sentMetadata(stored)?.entry;
      if (entry !== undefined && !all.has(entry.metric)) all.set(entry.metric, entry);
    }
    return all;
  }
}
