/** The sync of a handoff: sends the shard's owner what only this node has. The owner logs it under stamps of its own. */
import { CodedError } from '../../../lib/base/index.ts';
import { actorErrorCodes, type ClusterView, type HostedShards } from '../../shards/index.ts';
import type { BlockCopy, ShardReader, Stamp } from '../../tsdb/index.ts';
import { frameOf } from '../frames.ts';
import type { Moves } from '../moves.ts';
import { OutboundStream } from './outbound_stream.ts';
import { type ProbeResult, resultFor, sendProbes } from './probe.ts';
import { type BlockDeps, sendBulk } from './sent_blocks.ts';
import { type Cargo, Sync, type SyncRoute } from './sync.ts';

export interface OwnerSyncDeps extends BlockDeps {
  readonly view: ClusterView;
  readonly hosted: Pick<HostedShards, 'change'>;
  readonly moves: Pick<Moves, 'awaitBudget' | 'expect'>;
  readonly isOver: () => boolean;
  readonly sendBlock: (copy: BlockCopy) => Promise<void>;
  readonly onSamples: (samples: number) => void;
}

export class OwnerSync implements SyncRoute {
  readonly isHandoff = true;
  readonly #store: ShardReader;
  readonly #deps: OwnerSyncDeps;
  readonly #owner: string;
  readonly #epoch: number;
  #stream: OutboundStream | undefined;

  constructor(store: ShardReader, deps: OwnerSyncDeps) {
    this.#store = store;
    this.#deps = deps;
    const { owner = '', epoch = 0 } = deps.view.table.shards[store.shard] ?? {};
    [this.#owner, this.#epoch] = [owner, epoch];
  }

  /** Resolves when the owner and its in-sync replicas have everything that this replica had at the call. */
  async run(): Promise<void> {
    const { shard, lastSequence: sequence } = this.#store;
    const before = await this.#probe();
    const sync = new Sync(this.#store, this.#deps.view, this, before);
    for (let { missing } = sync; missing !== undefined && missing.from <= sequence; { missing } = sync)
      await sync.send(missing);
    // Even an empty message is confirmed only once the followers have all of the owner's data.
    await this.flush('records');
    const { own: stamp } = await this.#probe();
    if (stamp.writer !== before.own.writer || this.isOver())
      throw unavailable(`${this.#owner} has restarted`);
    await this.#deps.hosted.change(shard, { type: 'checkpoint', sequence, stamp });
  }

  async #probe(): Promise<ProbeResult & { readonly own: Stamp }> {
    const { shard, syncSource } = this.#store;
    const probe = { shard, purpose: 'handoff', stamps: syncSource.stamps } as const;
    const results = await sendProbes([probe], { peers: this.#deps.peers, node: this.#owner });
    const { own, ...result } = resultFor(shard, this.#owner, results);
    if (own === undefined) throw unavailable(`${this.#owner} does not own shard ${shard} yet`);
    return { ...result, own };
  }

  /** Each message is a separate stream, so that the owner keeps no state for the nodes that hand off. */
  get stream(): OutboundStream {
    const target = { shard: this.#store.shard, epoch: this.#epoch, stream: 0 };
    this.#stream ??= new OutboundStream(this.#store, { ...target, peerStamps: new Map() });
    return this.#stream;
  }

  async flush(cargo: Cargo): Promise<void> {
    const { view, moves, isOver, onSamples } = this.#deps;
    const { stream } = this;
    const { bytes, samples, options } = stream;
    this.#stream = undefined;
    await moves.awaitBudget(options.shard, this.#owner, { cargo, bytes });
    const frames = [{ ...frameOf(options, 'handOver'), dataEpoch: view.placedSince }, ...stream.take()];
    const delivery = await sendBulk(this.#owner, frames, isOver, this.#deps);
    if (delivery !== 'ok') throw unavailable(`${this.#owner} responded with ${delivery}`);
    onSamples(samples);
  }

  sendBlock(copy: BlockCopy): Promise<void> {
    return this.#deps.sendBlock(copy);
  }

  expect(bytes: number, isWholeShard: boolean): void {
    this.#deps.moves.expect(this.#store.shard, this.#owner, bytes, isWholeShard);
  }

  isOver(): boolean {
    return this.#deps.isOver();
  }
}

const unavailable = (reason: string): CodedError => new CodedError(actorErrorCodes.unavailable, reason);
