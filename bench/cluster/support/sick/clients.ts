/** Twice a second, sends a write of 64 series and a query to each node that is ready. */
import { setTimeout as sleep } from 'node:timers/promises';
import { Labels, WriteBatchBuilder } from '../../../../src/lib/model/index.ts';
import type { TestNode } from '../../../../test/harness/node.ts';
import { samplesSince, write } from '../../../../test/stress/replication/client.ts';

const seriesPerWrite = 64;

export interface Request {
  readonly kind: 'write' | 'query';
  readonly startMs: number;
  readonly tookMs: number;
  readonly failure: string | undefined;
}

export const isReady = (node: TestNode): Promise<boolean> =>
  node.get('/-/ready', 2_000).then(
    ({ ok }) => ok,
    () => false,
  );

export class Clients {
  readonly requests: Request[] = [];
  readonly #startMs = Date.now();
  readonly #acknowledged: string[] = [];
  readonly #loops: Promise<void>[];
  #isStopped = false;

  constructor(nodes: readonly TestNode[]) {
    this.#loops = nodes.flatMap((node) => [this.#repeat(node, 'write'), this.#repeat(node, 'query')]);
  }

  async stop(): Promise<void> {
    this.#isStopped = true;
    await Promise.all(this.#loops);
  }

  /** The acknowledged writes of which the node's result lacks a sample. */
  async lostWrites({ url }: TestNode): Promise<number> {
    const series = await samplesSince(url, 'written{job="writes"}', this.#startMs);
    if (typeof series === 'string') throw new Error(series);
    const stored = series.flatMap(({ metric, values }) =>
      values.map(([, value]) => `${metric['via']} ${value}`),
    );
    const byWrite = Map.groupBy(stored, (key) => key);
    return this.#acknowledged.filter((key) => byWrite.get(key)?.length !== seriesPerWrite).length;
  }

  async #repeat(node: TestNode, kind: Request['kind']): Promise<void> {
    for (; !this.#isStopped; await sleep(500)) {
      if (!(await isReady(node))) continue;
      const startMs = Date.now();
      const failure = await (kind === 'write' ? this.#write(node, startMs) : this.#query(node, startMs));
      this.requests.push({
        kind,
        startMs,
        tookMs: Date.now() - startMs,
        failure: failure && `${node.id}: ${failure}`,
      });
    }
  }

  async #write({ id: via, url }: TestNode, timeMs: number): Promise<string | undefined> {
    const batch = new WriteBatchBuilder();
    for (let i = 0; i < seriesPerWrite; i++)
      batch.add(
        Labels.fromRecord({ __name__: 'written', job: 'writes', instance: `${i}`, via }),
        timeMs,
        timeMs,
      );
    const status = await write(url, batch.finish());
    if (status !== 204) return `status ${status}`;
    this.#acknowledged.push(`${via} ${timeMs}`);
    return undefined;
  }

  async #query({ url }: TestNode, timeMs: number): Promise<string | undefined> {
    const result = await samplesSince(url, 'load{core=~"."}', timeMs - 5_000);
    return typeof result === 'string' ? result : undefined;
  }
}
