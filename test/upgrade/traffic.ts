/** Continuous writes and queries against one node. Nothing is retried: every failure and incomplete result is recorded. */
import { setTimeout as sleep } from 'node:timers/promises';
import { query } from '../harness/api.ts';
import type { TestNode } from '../harness/node.ts';
import { samplesSince, write } from '../replication/client.ts';
import { Ledger } from '../replication/ledger.ts';

const pauseMs = 200;

export class Traffic {
  readonly ledger: Ledger = new Ledger();
  readonly failures: string[] = [];
  queries = 0;
  readonly #startMs = Date.now();
  readonly #loops = new Map<TestNode, Promise<unknown>>();

  add(node: TestNode): void {
    const steps = [() => this.#write(node), () => this.check(node)];
    this.#loops.set(node, Promise.all(steps.map((step) => this.#repeat(node, step))));
  }

  /** Takes the node out of rotation, as a load balancer does, and waits for its requests in flight. */
  async remove(node: TestNode): Promise<void> {
    const loops = this.#loops.get(node);
    this.#loops.delete(node);
    await loops;
  }

  async stop(): Promise<void> {
    await Promise.all([...this.#loops.keys()].map((node) => this.remove(node)));
  }

  /** Reads every acknowledged sample, both raw and through an aggregation that the replicas compute. */
  async check(node: TestNode): Promise<void> {
    const expected = this.ledger.expected(undefined);
    const { acknowledged } = this.ledger;
    const raw = await samplesSince(node.url, 'ledger', this.#startMs);
    const [fault] = typeof raw === 'string' ? [raw] : this.ledger.faults(raw, expected);
    if (fault !== undefined) this.#fail(node, fault);
    const sum = await query(node.url, 'sum(count_over_time(ledger[1h])) or vector(0)');
    const isComplete = sum.status === 'success' && sum.warnings === undefined;
    if (!isComplete || Number(sum.data.result[0]?.value[1]) < acknowledged)
      this.#fail(node, JSON.stringify(sum));
    this.queries += 2;
  }

  async #write(node: TestNode): Promise<void> {
    const { batch, acknowledge } = this.ledger.next(node.name, Date.now());
    const status = await write(node.url, batch);
    if (status === 204) acknowledge(node.name);
    else this.#fail(node, `a write got status ${status}`);
  }

  async #repeat(node: TestNode, step: () => Promise<void>): Promise<void> {
    do {
      await step().catch((error: unknown) => this.#fail(node, String(error)));
      await sleep(pauseMs);
    } while (this.#loops.has(node));
  }

  #fail(node: TestNode, text: string): void {
    this.failures.push(`${new Date().toISOString()} ${node.name}: ${text}`);
  }
}
