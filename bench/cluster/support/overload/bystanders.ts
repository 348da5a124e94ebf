/** The work beside a pair of loads, one of each class: stored series, a rule that keeps firing, a rollout and a large query. */
import { once } from 'node:events';
import { createServer } from 'node:http';
import type { AddressInfo } from 'node:net';
import { json } from 'node:stream/consumers';
import { setTimeout as sleep } from 'node:timers/promises';
import { Labels, WriteBatchBuilder } from '../../../../src/lib/model/index.ts';
import { write } from '../../../../test/stress/replication/client.ts';
import type { Outcome, WorkClass } from './classes.ts';

const joinedSeries = 5_000;
const rolloutSeries = 9_000;
const alertName = 'LowStock';
const ofMemory = /memory/;

interface RuleView {
  readonly lastError?: string;
  readonly lastEvaluation: string;
  readonly evaluationTime: number;
}

function seriesOf(name: string, first: number, count: number) {
  const builder = new WriteBatchBuilder();
  for (let i = first; i < first + count; i++)
    builder.add(
      Labels.fromRecord({ __name__: name, job: name, instance: `${i % 300}`, item: `${i}` }),
      Date.now(),
      1,
    );
  return builder.finish();
}

export class Bystanders {
  readonly outcomes: Outcome[] = [];
  /** The notifications of the rule that keeps firing. */
  readonly pages = { firing: 0, resolved: 0 };
  /** Its operands are in different shards, so one node holds both. */
  readonly group: object = {
    name: 'stock',
    rules: [{ alert: alertName, expr: 'count(stock * on (item) price) > 0' }],
  };
  readonly #pager = createServer(async (request, response) => {
    const { status } = (await json(request)) as { status: 'firing' | 'resolved' };
    this.pages[status]++;
    response.end();
  });

  /** Resolves with the Alertmanager route and receiver of the rule's alert. */
  async listen(): Promise<{ route: object; receiver: object }> {
    await once(this.#pager.listen(0, '127.0.0.1'), 'listening');
    const url = `http://127.0.0.1:${(this.#pager.address() as AddressInfo).port}/`;
    return {
      route: { receiver: 'stock', matchers: [`alertname=${alertName}`], group_interval: '1s' },
      receiver: { name: 'stock', webhook_configs: [{ url, send_resolved: true }] },
    };
  }

  /** Writes the next sample of each series that the rule joins. */
  async writeStored(url: string): Promise<void> {
    for (const name of ['stock', 'price']) await this.#write('stored series', url, name, 0, joinedSeries);
  }

  async run(urls: readonly string[], seconds: number): Promise<void> {
    const endMs = Date.now() + seconds * 1000;
    const every = async (periodMs: number, step: (url: string, round: number) => Promise<void>) => {
      for (let round = 0; Date.now() < endMs; round++)
        await Promise.all([step(urls[round % urls.length] ?? '', round), sleep(periodMs)]);
    };
    const count = Math.ceil(rolloutSeries / seconds);
    await Promise.all([
      every(5_000, (url) => this.writeStored(url)),
      every(1_000, (url) => this.#readRule(url).catch(() => undefined)),
      every(1_000, (url, round) => this.#write('new series', url, 'rollout', round * count, count)),
      every(1_000, (url, round) => this.#query(url, round).catch(() => undefined)),
    ]);
  }

  /** Requests that fail for another reason than memory, such as a timeout, are not recorded. */
  async #write(work: WorkClass, url: string, name: string, first: number, count: number): Promise<void> {
    const startMs = Date.now();
    let body = '';
    const status = await write(url, seriesOf(name, first, count), (text) => {
      body = text;
    });
    if (status === 204 || ofMemory.test(body))
      this.outcomes.push({ work, isServed: status === 204, startMs, endMs: Date.now() });
  }

  async #readRule(url: string): Promise<void> {
    const response = await fetch(`${url}/api/v1/rules?rule_name[]=${alertName}`, {
      signal: AbortSignal.timeout(10_000),
    });
    const { data } = (await response.json()) as { data: { groups: { rules: RuleView[] }[] } };
    for (const { lastError, lastEvaluation, evaluationTime } of data.groups.flatMap(({ rules }) => rules)) {
      const startMs = Date.parse(lastEvaluation);
      const isKnown = this.outcomes.some((one) => one.work === 'rules' && one.startMs === startMs);
      if (isKnown || startMs < 0 || (lastError && !ofMemory.test(lastError))) continue;
      const endMs = startMs + 1000 * evaluationTime;
      this.outcomes.push({ work: 'rules', isServed: !lastError, startMs, endMs });
    }
  }

  /** It reads the same series as the rule, and needs more memory. */
  async #query(url: string, round: number): Promise<void> {
    const startMs = Date.now();
    const query = `count(stock{item!="-${round}"} * on (item) price)`;
    const range = { start: `${startMs / 1000 - 20}`, end: `${startMs / 1000}`, step: '1' };
    const response = await fetch(`${url}/api/v1/query_range?${new URLSearchParams({ query, ...range })}`, {
      signal: AbortSignal.timeout(20_000),
    });
    if (ofMemory.test(await response.text()) || response.ok)
      this.outcomes.push({ work: 'large queries', isServed: response.ok, startMs, endMs: Date.now() });
  }

  close(): void {
    this.#pager.close().closeAllConnections();
  }
}
