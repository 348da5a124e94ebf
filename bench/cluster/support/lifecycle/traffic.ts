/** What the users of a cluster notice: a sender's writes, and the gaps in its scrapes. */
import { setTimeout as sleep } from 'node:timers/promises';
import { until } from '../../../../src/lib/base/testing/until.ts';
import type { TestNode } from '../../../../test/harness/node.ts';
import { type Series, write } from '../../../../test/stress/replication/client.ts';
import { Ledger } from '../../../../test/stress/replication/ledger.ts';
import { completeResult } from './data.ts';
import { type Fleet, metricNames } from './fleet.ts';
import type { MeteredCluster } from './metered_cluster.ts';

const pauseMs = 100;
const senders = 80;

/** Sends one write at a time, to each serving node in turn, and repeats it at the next node until it is acknowledged. */
export class Writer {
  readonly #cluster: MeteredCluster;
  readonly #ledger = new Ledger();
  #longestMs = 0;
  /** When the pending write was first sent. */
  #pendingSinceMs: number | undefined;
  #isStopped = false;

  constructor(cluster: MeteredCluster) {
    this.#cluster = cluster;
    void this.#run();
  }

  stop(): void {
    this.#isStopped = true;
  }

  async #run(): Promise<void> {
    let turn = 0;
    let next = this.#ledger.next('sender-0', this.#cluster.nowMs());
    for (let written = 0; !this.#isStopped; await sleep(pauseMs)) {
      const { serving } = this.#cluster;
      const node = [...serving][turn++ % serving.size];
      if (node === undefined) {
        this.#pendingSinceMs = undefined;
        continue;
      }
      this.#pendingSinceMs ??= performance.now();
      if ((await write(node.url, next.batch)) !== 204) continue;
      next.acknowledge(node.id);
      this.#longestMs = Math.max(this.#longestMs, performance.now() - this.#pendingSinceMs);
      this.#pendingSinceMs = undefined;
      next = this.#ledger.next(`sender-${++written % senders}`, this.#cluster.nowMs());
    }
  }

  /**
   * The longest write since the last call, including its retries. Time in which no node was ready does not
   * count.
   */
  takeLongestSeconds(): number {
    const pendingMs = performance.now() - (this.#pendingSinceMs ?? performance.now());
    const longestMs = Math.max(this.#longestMs, pendingMs);
    this.#longestMs = 0;
    return longestMs / 1000;
  }

  async assertAcknowledgedAt(node: TestNode): Promise<void> {
    if (this.#ledger.acknowledged === 0) throw new Error('no write was acknowledged');
    const expected = this.#ledger.expected(undefined);
    const result = await completeResult<Series>(node, 'ledger[3h]', this.#cluster.nowMs() + 1_000);
    const faults = this.#ledger.faults(result, expected);
    if (faults.length > 0) throw new Error(`${node.name}: ${faults.length} faults, such as: ${faults[0]}`);
  }
}

/** Waits for the next successful scrape of every target, and counts the missed ones since each target's first. */
export async function missedScrapes(cluster: MeteredCluster, fleet: Fleet): Promise<number> {
  const [node, sinceMs] = [[...cluster.serving][0] as TestNode, cluster.nowMs()];
  const look = async (): Promise<true | undefined> => {
    const expr = `up == 1 and timestamp(up) > ${sinceMs / 1000}`;
    return (await completeResult(node, expr, cluster.nowMs())).length === fleet.targets || undefined;
  };
  await until('every target is scraped', look, { withinMs: 300_000, intervalMs: 1_000 });
  // A scraped series, and not `up`, so that a failed scrape is a gap too.
  const expr = `${metricNames[0]}{path="/api/0"}[${cluster.nowMs() - fleet.pastEndMs - 1_000}ms]`;
  let missed = 0;
  for (const { values } of await completeResult<Series>(node, expr, cluster.nowMs())) {
    const times = values.map(([seconds]) => seconds * 1000);
    for (const [at, timeMs] of times.slice(1).entries())
      missed += Math.max(0, Math.round((timeMs - (times[at] as number)) / fleet.intervalMs) - 1);
  }
  return missed;
}
