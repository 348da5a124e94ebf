/** Remote writes with a ledger of what was acknowledged, and the check that a node has all of it. */
import assert from 'node:assert/strict';
import { setTimeout } from 'node:timers/promises';
import { samplesSince, write } from '../stress/replication/client.ts';
import { Ledger } from '../stress/replication/ledger.ts';
import { eventually } from './wait.ts';

/** Each has twelve series, which together reach every shard. */
const senders = 80;
const pauseMs = 500;

export class Writer {
  /** When each write of `keepWriting` was acknowledged. */
  readonly acknowledgedAtMs: number[] = [];
  readonly #ledger = new Ledger();
  readonly #startMs = Date.now();

  get acknowledged(): number {
    return this.#ledger.acknowledged;
  }

  async #write(url: string, sender: number): Promise<boolean> {
    const { batch, acknowledge } = this.#ledger.next(`sender-${sender}`, Date.now());
    if ((await write(url, batch)) !== 204) return false;
    acknowledge(url);
    return true;
  }

  async writeEveryShard(url: string, shardCount = 128): Promise<void> {
    await Promise.all(
      Array.from({ length: senders }, (_, sender) =>
        eventually('a write', async () => (await this.#write(url, sender)) || undefined),
      ),
    );
    const response = await fetch(`${url}/api/v1/query?query=count(ledger)&stats=all`);
    type Stats = { nodes: { shards: { shard: number; series: number }[] }[] };
    const { data } = (await response.json()) as { data: { stats: Stats } };
    const filled = data.stats.nodes.flatMap(({ shards }) => shards).filter(({ series }) => series > 0);
    assert.equal(new Set(filled.map(({ shard }) => shard)).size, shardCount, 'shards with data');
  }

  async keepWriting(url: string, signal: AbortSignal): Promise<void> {
    for (let turn = 0; !signal.aborted; turn++) {
      if (await this.#write(url, turn % senders)) this.acknowledgedAtMs.push(Date.now());
      await setTimeout(pauseMs);
    }
  }

  /** What a node's result lacks or invents, or the warning or error that it returned instead. */
  async faults(url: string): Promise<string[] | string> {
    const expected = this.#ledger.expected(undefined);
    const result = await samplesSince(url, 'ledger', this.#startMs);
    return typeof result === 'string' ? result : this.#ledger.faults(result, expected);
  }

  /** Waits for a result without a warning, which must have every acknowledged sample. */
  async assertComplete(url: string): Promise<void> {
    await eventually(`a result without a warning from ${url}`, async () => {
      const faults = await this.faults(url);
      if (typeof faults === 'string') throw new Error(faults);
      assert.deepEqual(faults.slice(0, 5), [], `acknowledged samples at ${url}`);
      return true;
    });
  }
}
