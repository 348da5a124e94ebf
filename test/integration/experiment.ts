/** A compose cluster under scrapes and writes, and the checks and measurements that follow each fault. */
import assert from 'node:assert/strict';
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { isDeepStrictEqual } from 'node:util';
import { query } from '../harness/api.ts';
import type { Series } from '../stress/replication/client.ts';
import { type ComposeProject, image, root } from './compose_project.ts';
import type { Observations } from './observer.ts';
import { eventually, waitMaxMs } from './wait.ts';
import { Writer } from './writer.ts';

export const targetNames: readonly string[] = Array.from({ length: 20 }, (_, index) => `target-${index}`);

export const nodeNames = (count: number): string[] =>
  Array.from({ length: count }, (_, index) => `node-${index + 1}`);

const filesFor = (scrapeInterval: string) => ({
  'prometheus.yml': {
    global: { scrape_interval: scrapeInterval, evaluation_interval: '1s' },
    rule_files: ['incidents.yml'],
    scrape_configs: [
      {
        job_name: 'observer',
        static_configs: [...targetNames, 'incidents'].map((instance) => ({
          targets: ['observer:8080'],
          labels: { instance, __metrics_path__: `/metrics/${instance}` },
        })),
      },
    ],
  },
  // A scrape that times out on a busy machine must not end an incident.
  'incidents.yml': {
    groups: [{ name: 'incidents', rules: [{ alert: 'Incident', expr: 'last_over_time(incident[1h])' }] }],
  },
  'alertmanager.yml': {
    route: { receiver: 'observer', group_by: ['name'], group_wait: '1s', group_interval: '2s' },
    receivers: [{ name: 'observer', webhook_configs: [{ url: 'http://observer:8080/hook' }] }],
  },
});

/** The longest time between `fromMs` and `toMs` without an event. */
function longestGapMs(timesMs: readonly number[], fromMs: number, toMs: number): number {
  const start = timesMs.findLast((time) => time <= fromMs) ?? fromMs;
  const times = [start, ...timesMs.filter((time) => time > fromMs && time < toMs), toMs];
  return Math.max(...times.slice(1).map((time, index) => time - (times[index] ?? time)));
}

const seconds = (ms: number | undefined): string => (ms === undefined ? '-' : `${(ms / 1000).toFixed(1)} s`);

export class Experiment {
  readonly writer: Writer = new Writer();
  /** The longest time between two stored samples of a target, in the last step. */
  scrapeGapMs = 0;
  readonly #project: ComposeProject;
  readonly #startMs = Date.now();
  readonly #incidents: string[] = [];
  readonly #rows: string[][] = [['Fault', 'Scrape gap', 'Write gap', 'Failover', 'Page', 'Whole step']];
  /** Every scraped sample that a check has seen. */
  #scraped = new Set<string>();
  #times: { failoverMs?: number; pageMs?: number } = {};

  /** Configures the project, which has not started yet. */
  constructor(project: ComposeProject, scrapeInterval = '1s') {
    this.#project = project;
    for (const [name, content] of Object.entries(filesFor(scrapeInterval))) {
      writeFileSync(join(project.deploy, 'compose', name), JSON.stringify(content));
    }
    const observer = {
      image,
      pull_policy: 'never',
      init: true,
      entrypoint: ['node', '/app/observer.ts'],
      healthcheck: { disable: true },
      volumes: [`${join(root, 'test/integration/observer.ts')}:/app/observer.ts:ro`],
      ports: ['127.0.0.1::8080'],
    };
    project.override({ services: { observer } });
  }

  async #observer(path: string): Promise<Response> {
    const url = await this.#project.urlOf('observer-1', 8080);
    return fetch(`${url}/${path}`, { signal: AbortSignal.timeout(waitMaxMs) });
  }

  async observations(): Promise<Observations> {
    return (await (await this.#observer('observations')).json()) as Observations;
  }

  /** Starts a new incident and waits for its page. All incidents last until the end of the run. */
  async page(): Promise<void> {
    const name = `incident-${this.#incidents.length + 1}`;
    this.#incidents.push(name);
    const startMs = Date.now();
    await this.#observer(`incident/${name}`);
    const { atMs } = await eventually(`the page for ${name}`, async () =>
      (await this.observations()).pages.find(({ incident }) => incident === name),
    );
    this.#times.pageMs = atMs - startMs;
    // A leader that fails before it has recorded a notification repeats it.
    await eventually(`the record of ${name}`, async () => {
      const history = await fetch(`${this.#project.url}/alertmanager/api/v2/notifications?outcome=delivered`);
      return (await history.text()).includes(`"${name}"`) || undefined;
    });
  }

  /** Records how long `failover` takes. */
  async timeFailover(failover: () => Promise<unknown>): Promise<void> {
    const startMs = Date.now();
    await failover();
    this.#times.failoverMs = Date.now() - startMs;
  }

  /** Runs a fault that leaves `nodes` nodes, then checks samples, results and pages at each of them. */
  step(name: string, nodes: number, fault: () => Promise<unknown>): Promise<void> {
    return this.#project.withLogs(async () => {
      this.#times = {};
      const fromMs = Date.now();
      await fault();
      await this.#project.settled(nodes);
      if (this.#times.pageMs === undefined) await this.page();
      const toMs = Date.now();
      const urls = await Promise.all(nodeNames(nodes).map((node) => this.#project.urlOf(node)));
      for (const url of [this.#project.url, ...urls]) await this.writer.assertComplete(url);
      const series = await this.#checkScrapedSamples(urls, toMs);
      const { pages } = await this.observations();
      assert.deepEqual(
        pages.map(({ incident, status }) => `${incident} ${status}`),
        this.#incidents.map((incident) => `${incident} firing`),
        'one page per incident',
      );
      const gaps = series.map(({ values }) =>
        longestGapMs(
          values.map(([time]) => time * 1000),
          fromMs,
          toMs,
        ),
      );
      this.scrapeGapMs = Math.max(...gaps);
      const writeGapMs = longestGapMs(this.writer.acknowledgedAtMs, fromMs, toMs);
      const { failoverMs, pageMs } = this.#times;
      this.#rows.push([
        name,
        ...[this.scrapeGapMs, writeGapMs, failoverMs, pageMs, toMs - fromMs].map(seconds),
      ]);
    });
  }

  /** Every target is still scraped, all nodes return the same samples up to `toMs`, and none has disappeared. */
  async #checkScrapedSamples(urls: readonly string[], toMs: number): Promise<readonly Series[]> {
    await eventually('a newer sample of every target', async () => {
      const { data } = await query(this.#project.url, `timestamp(scrape_number) > ${toMs / 1000}`);
      return data.result.length === targetNames.length || undefined;
    });
    const expr = `scrape_number[${toMs - this.#startMs}ms]`;
    // Scraped samples reach the other replica a moment after the owner.
    const series = await eventually('equal results at every node', async () => {
      const [first, ...others] = await Promise.all(urls.map((url) => query(url, expr, toMs / 1000)));
      if (first?.status !== 'success' || first.warnings !== undefined)
        throw new Error(JSON.stringify(first?.warnings ?? first));
      const isEqual = others.every(
        ({ data, warnings }) => warnings === undefined && isDeepStrictEqual(data, first.data),
      );
      return isEqual ? (first.data.result as unknown as Series[]) : undefined;
    });
    const scraped = new Set(
      series.flatMap(({ metric, values }) => values.map((sample) => `${metric['instance']} ${sample}`)),
    );
    assert.deepEqual(
      [...this.#scraped].filter((sample) => !scraped.has(sample)).slice(0, 5),
      [],
      'scraped samples that have disappeared',
    );
    this.#scraped = scraped;
    return series;
  }

  table(): string[] {
    const rows = this.#rows.map(
      ([name = '', ...cells]) => name.padEnd(30) + cells.map((cell) => cell.padStart(12)).join(''),
    );
    return [
      ...rows,
      `Checked ${this.writer.acknowledged} acknowledged samples, ${this.#scraped.size} scraped samples and ${this.#incidents.length} pages`,
    ];
  }
}
