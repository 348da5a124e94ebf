/** The client of bulk transfer, which import, export, backup and restore share. docs/design/transfer.md has the rules. */
import { nextTurn } from '../../lib/base/index.ts';
import type { HistoryRules, Labels, SeriesColumns } from '../../lib/model/index.ts';
import { type Pausing, PortableBlock } from '../../storage/tsdb/index.ts';
import { shardFinder } from './blocks.ts';
import type { ClusterApi } from './cluster_api.ts';
import type { ClusterState, StateItem } from './cluster_state.ts';
import {
  type ClusterInfo,
  decodeMessage,
  encodeMessage,
  type Message,
  type Request,
  type Responses,
  type Selection,
  type StoredRange,
} from './protocol.ts';
import { SeriesWriter, type WriterOptions } from './series_writer.ts';

async function call<R extends Request>(
  api: ClusterApi,
  request: R,
  body?: Uint8Array,
): Promise<Message<Responses[R['type']]>> {
  const path = '/api/v1/admin/transfer';
  const headers = { 'content-type': 'application/octet-stream' };
  return decodeMessage(await api.call({ method: 'POST', path, headers, body: encodeMessage(request, body) }));
}

/** Every method rejects with a message for the user, after it has retried what may pass. */
export class TransferClient {
  readonly #api: ClusterApi;
  readonly #pausing: Pausing;
  #info: ClusterInfo;
  #shardOf: (labels: Labels) => number;

  private constructor(api: ClusterApi, info: ClusterInfo) {
    this.#api = api;
    this.#pausing = { clock: api.clock, breathe: () => nextTurn(api.clock) };
    this.#info = info;
    this.#shardOf = shardFinder(info.shards, info.placement);
  }

  static async open(api: ClusterApi): Promise<TransferClient> {
    return new TransferClient(api, (await call(api, { type: 'info' })).header);
  }

  /** As of the start, or of the last change of the placement rules. */
  get info(): ClusterInfo {
    return this.#info;
  }

  shardOf(labels: Labels): number {
    return this.#shardOf(labels);
  }

  writer({ isCheckOnly = false, ...options }: WriterOptions = {}): SeriesWriter {
    const mode = isCheckOnly ? 'check' : 'ifMissing';
    const send = async (shard: number, block: Uint8Array): Promise<Responses['write']> => {
      const placedSince = this.#info.placement?.since ?? 0;
      const { header } = await call(this.#api, { type: 'write', shard, mode, placedSince }, block);
      if (header.isMisplaced) await this.#refreshPlacement();
      return header;
    };
    return new SeriesWriter(
      { ...this.#info, shardOf: (labels) => this.shardOf(labels), send },
      this.#pausing,
      options,
    );
  }

  async #refreshPlacement(): Promise<void> {
    const { header: info } = await call(this.#api, { type: 'info' });
    if ((info.placement?.since ?? 0) <= (this.#info.placement?.since ?? 0)) return;
    this.#info = info;
    this.#shardOf = shardFinder(info.shards, info.placement);
  }

  /** The time ranges in which the shard may have samples: ascending, disjoint and within one UTC day each. */
  async ranges(shard: number): Promise<readonly StoredRange[]> {
    return (await call(this.#api, { type: 'ranges', shard })).header.ranges;
  }

  /** The selected samples, which must lie within one UTC day, as portable blocks. */
  async *blocks(selection: Selection): AsyncGenerator<Uint8Array> {
    let after: readonly string[] | undefined;
    do {
      const { header, body } = await call(this.#api, { ...selection, type: 'read', after });
      if (body.length > 0) yield body;
      after = header.next;
    } while (after !== undefined);
  }

  /** The same as series, each once, by metric name and then by labels. */
  async *read(selection: Selection): AsyncGenerator<SeriesColumns> {
    for await (const bytes of this.blocks(selection)) yield* this.decode(bytes);
  }

  decode(block: Uint8Array): AsyncGenerator<SeriesColumns> {
    return new PortableBlock(block).series(this.#pausing);
  }

  /** Counts the samples on a replica, in a range of any length. */
  async count(selection: Selection): Promise<{ samples: number }> {
    let samples = 0;
    for (const range of await this.ranges(selection.shard)) {
      const [fromMs, toMs] = [Math.max(range.fromMs, selection.fromMs), Math.min(range.toMs, selection.toMs)];
      if (fromMs > toMs) continue;
      const request = { ...selection, type: 'count', fromMs, toMs, replica: range.replica } as const;
      samples += (await call(this.#api, request)).header.samples;
    }
    return { samples };
  }

  /** What the rules would remove from the shard, or downsample. */
  async usage(shard: number, rules: HistoryRules): Promise<Responses['usage']> {
    const { nodeRetentionMs } = this.#info;
    if (nodeRetentionMs === undefined) throw new Error('the cluster must run release 0.3.0 or later');
    return (await call(this.#api, { type: 'usage', shard, rules, nodeRetentionMs })).header;
  }

  /** Calls another endpoint of the cluster, with the same retries. */
  call(request: Parameters<ClusterApi['call']>[0]): Promise<Uint8Array> {
    return this.#api.call(request);
  }

  async state(): Promise<ClusterState> {
    return (await call(this.#api, { type: 'state' })).header;
  }

  async restoreState(item: StateItem): Promise<Responses['restoreState']> {
    return (await call(this.#api, { type: 'restoreState', item })).header;
  }

  close(): Promise<void> {
    return this.#api.close();
  }
}
