/** The steps of a takeover in a `World`, and the checks of its outcome. */
import assert from 'node:assert/strict';
import { isDeepStrictEqual } from 'node:util';
import { freePorts } from '../../../../src/lib/base/testing/ports.ts';
import { until } from '../../../../src/lib/base/testing/until.ts';
import { torchring } from '../../../e2e/import/command.ts';
import { query } from '../../../harness/api.ts';
import type { Server } from '../../../harness/child.ts';
import { portsPerNode, type TestNode } from '../../../harness/node.ts';
import { type Cleanup, TestNodes } from '../../../harness/nodes.ts';
import { intervalMs, type Page, World, type WorldOptions } from './world.ts';

interface ListedAlert {
  readonly labels: { readonly alertname: string };
  readonly state: string;
  readonly activeAt: string;
}

/** By alert name, the state and the time since which it is active. */
export async function alertsOf(server: Server): Promise<Record<string, string>> {
  const { data } = (await (await server.get('/api/v1/alerts')).json()) as { data: { alerts: ListedAlert[] } };
  return Object.fromEntries(
    data.alerts.map(({ labels, state, activeAt }) => [labels.alertname, `${state} ${Date.parse(activeAt)}`]),
  );
}

/** The timestamps and values of the one series that matches, in the last ten minutes. */
async function samplesOf(server: Server, selector: string): Promise<[timeMs: number, value: number][]> {
  const { data, warnings } = await query(server.url, `${selector}[10m]`);
  assert.equal(warnings, undefined);
  assert.equal(data.result.length, 1, selector);
  const [{ values }] = data.result as unknown as [{ values: [number, string][] }];
  return values.map(([seconds, value]) => [Math.round(seconds * 1000), Number(value)]);
}

/** Judges the step between two samples of a series. The target has `served` the nodes' scrapes at these times. */
function faultOfStep(lastMs: number, toMs: number, served: readonly number[]): string | undefined {
  // A request follows its timestamp, which is rounded to the schedule. The first in the step is that of `lastMs`.
  const earlier = served.filter((atMs) => atMs < toMs - intervalMs / 10);
  const [firstMs = 0, ...later] = earlier.filter((atMs) => atMs >= lastMs);
  // While a target moves, two nodes may make the same scrape.
  if (later.some((atMs) => atMs - firstMs > intervalMs / 2)) return 'a served scrape is lost';
  // A node that has stood still skips a scrape, and the next one has the time at which it really began.
  const lateMs = earlier.length > 0 ? intervalMs / 2 : 0;
  return toMs - lastMs > 2 * intervalMs + lateMs ? 'a hole' : undefined;
}

export const isInSync = async (node: TestNode): Promise<boolean> => (await node.get('/-/in-sync')).ok;

export class Switch {
  readonly world: World;
  readonly nodes: TestNode[] = [];
  readonly #all: TestNodes;
  #beganMs = 0;

  private constructor(context: Cleanup) {
    this.#all = new TestNodes(context);
    this.world = new World(context);
  }

  /** Resolves when alerts are firing, pending, kept firing, silenced and inhibited. */
  static async prepare(context: Cleanup, options: WorldOptions = {}): Promise<Switch> {
    const self = new Switch(context);
    const { world } = self;
    await world.start(options);
    await self.paged('Firing', 'firing');
    Object.assign(world.levels, { pending: 1, kept: 1, inhibited: 1 });
    await self.paged('Kept', 'firing');
    world.levels['kept'] = 0;
    return self;
  }

  get node(): TestNode {
    return this.nodes[0] as TestNode;
  }

  #flags(more: readonly string[]): string[] {
    const { configFile, source } = this.world;
    return [
      `--config.file=${configFile}`,
      `--take-over=${source}`,
      '--cluster.shards=8',
      '--rules.alert.resend-delay=4s',
      ...more,
    ];
  }

  /** Starts the nodes beside Prometheus, and waits until they scrape. The import cannot end yet. */
  async startNodes(count: number, flags: readonly string[] = []): Promise<void> {
    this.#beganMs = Date.now();
    this.nodes.push(...(await this.#all.addCluster(count, () => ({ flags: this.#flags(flags) }))));
    await Promise.all(this.nodes.map((node) => node.restart()));
    await this.node.waitFor(
      'scrapes',
      async () => (await query(this.node.url, 'jobs_total')).data.result.length > 0,
    );
  }

  /** Stops a Prometheus, and starts a node on its data directory, as the operator's StatefulSet does. */
  async replace(replica: number): Promise<TestNode> {
    await this.world.replicas[replica]?.stop();
    const flags = this.#flags([
      `--storage.tsdb.path=${this.world.dataOf(replica)}`,
      `--cluster.join=${this.node.clusterAddress}`,
    ]);
    const node = this.#all.add({ name: `heir-${replica}`, flags }, await freePorts(portsPerNode));
    this.nodes.push(node);
    return node.restart();
  }

  async inSync(): Promise<void> {
    for (const node of this.nodes) await node.waitFor('in sync', () => isInSync(node));
  }

  async hasSameAlerts(): Promise<void> {
    await this.node.waitFor("has Prometheus' alerts", async () => {
      const [theirs, ours] = await Promise.all([alertsOf(this.world.prometheus), alertsOf(this.node)]);
      return isDeepStrictEqual(theirs, ours);
    });
  }

  /** Waits until both pagers have got this page. */
  async paged(alertname: string, status: string): Promise<void> {
    const { pages } = this.world;
    const has = (all: readonly Page[]): boolean =>
      all.some((page) => page.alertname === alertname && page.status === status);
    await until(`${alertname} is ${status}`, () => has(pages.team) && has(pages.reference)).catch((cause) => {
      throw new Error(`${cause}\n${JSON.stringify(pages)}\n${this.#all.logs()}`);
    });
  }

  /** Lets a new incident begin and the old one end, and compares all pages with those of the reference. The `timed` alerts must also change at the same time. */
  async checkPages(timed: readonly string[] = ['Pending', 'Kept']): Promise<void> {
    const { levels, pages } = this.world;
    levels['incident'] = 1;
    await this.paged('Incident', 'firing');
    await this.paged('Pending', 'firing');
    await this.paged('Kept', 'resolved');
    Object.assign(levels, { incident: 0, inhibited: 0 });
    await this.paged('Incident', 'resolved');
    levels['firing'] = 0;
    await this.paged('Firing', 'resolved');
    const [team, reference] = [pages.team, pages.reference].map((all) =>
      all.toSorted((a, b) => a.alertname.localeCompare(b.alertname)),
    ) as [Page[], Page[]];
    const texts = (all: readonly Page[]): string[] =>
      all.map(({ alertname, status }) => `${alertname} ${status}`);
    assert.deepEqual(texts(team), texts(reference));
    assert.deepEqual(
      [...new Set(team.map(({ alertname }) => alertname))],
      ['Busy', 'Firing', 'Incident', 'Kept', 'Pending'],
    );
    for (const [i, { alertname, status, atMs }] of team.entries()) {
      // The two servers scrape at different offsets, and an evaluation follows up to an interval later.
      if (timed.includes(alertname))
        assert.ok(
          Math.abs(atMs - (reference[i] as Page).atMs) <= 2 * intervalMs,
          `${alertname} ${status} at another time`,
        );
    }
  }

  async checkHistory(): Promise<void> {
    const range = ['--start=4h', `--end=${new Date(this.#beganMs - 1000).toISOString()}`];
    const { directory, prometheus } = this.world;
    const { code, out, error } = await torchring(
      directory,
      'compare',
      prometheus.url,
      this.node.url,
      '--exact',
      ...range,
    );
    assert.equal(code, 0, out + error);
  }

  async checkPushes(): Promise<void> {
    const acknowledged = [...this.world.acknowledged];
    let missing: number[] = [];
    await this.node
      .waitFor('has every acknowledged sample', async () => {
        const stored = new Set((await samplesOf(this.node, 'pushed_total')).map(([timeMs]) => timeMs));
        missing = acknowledged.filter((timeMs) => !stored.has(timeMs));
        return missing.length === 0;
      })
      .catch((cause) => assert.fail(`missing: ${missing}\n${cause}`));
  }

  /** From before the nodes' start to `untilMs`, no series has a hole or doubled samples. A node that is `down` misses scrapes. */
  async checkSeam(untilMs: number, down = { fromMs: 0, toMs: 0 }): Promise<void> {
    const fromMs = this.#beganMs - intervalMs;
    // A scrape that times out on a busy machine stores only its `up`.
    const failed = (await samplesOf(this.node, 'up{job="federation"}')).filter(([, value]) => value === 0);
    for (const { selector, path, without = [] } of [
      { selector: 'up{job="app"}', path: '/metrics' },
      { selector: 'federated', path: '/federate', without: failed },
      { selector: 'job:jobs:increase1h' },
      { selector: 'ALERTS{alertname="Busy"}' },
    ]) {
      const times = [...(await samplesOf(this.node, selector)), ...without]
        .map(([timeMs]) => timeMs)
        .filter((timeMs) => timeMs >= fromMs && timeMs <= untilMs)
        .sort((a, b) => a - b);
      const distances = [...times, untilMs].map((timeMs, i) => timeMs - (times[i - 1] ?? fromMs));
      const served = this.world.nodeRequests.filter((one) => one.path === path).map(({ atMs }) => atMs);
      assert.equal(served.length > 0, path !== undefined);
      for (const [i, toMs] of [...times, untilMs].entries()) {
        const lastMs = times[i - 1] ?? fromMs;
        if (path !== undefined && toMs > down.fromMs && lastMs < down.toMs) continue;
        assert.equal(faultOfStep(lastMs, toMs, served), undefined, `${selector}, step ${i}: ${distances}`);
      }
      // The step from Prometheus' last scrape to the cluster's first has any length. Interleaved scrapes give further short steps.
      const first = distances.slice(1, -1).slice(0, 8);
      if (selector.startsWith('up'))
        assert.ok(
          first.filter((ms) => ms <= intervalMs / 4).length <= 1,
          `the first scrapes are doubled: ${distances}`,
        );
      assert.ok(times.length <= (untilMs - fromMs) / intervalMs + 2, `${selector} is doubled: ${distances}`);
    }
    for (const [timeMs, value] of await samplesOf(this.node, 'job:jobs:increase1h'))
      assert.ok(Math.abs(value - 3600) < 200, `recorded ${value} at ${timeMs}`);
  }

  async checkStatus(): Promise<void> {
    let problems: unknown;
    await this.node
      .waitFor('has a clean status', async () => {
        const { verdict, takeover } = await this.node.view();
        problems = verdict.problems.filter(
          ({ code }) => code.startsWith('takeover') || code.startsWith('gap') || code.startsWith('rule'),
        );
        return takeover?.phase === 'done' && JSON.stringify(problems) === '[]';
      })
      .catch((cause) => assert.fail(`${JSON.stringify(problems)}\n${cause}`));
  }
}
