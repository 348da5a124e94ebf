/** A virtual cluster whose receivers, providers and remote storage are behind each node's own routes. */
import type { TestContext } from 'node:test';
import type { CreateDiscovery } from '../../../../../src/actors/index.ts';
import { idempotencyHeader } from '../../../../../src/alerts/alertmanager/index.ts';
import { createDiscovery } from '../../../../../src/collect/discovery/index.ts';
import { runRefreshLoop } from '../../../../../src/collect/discovery/refresh.ts';
import { delay } from '../../../../../src/lib/base/index.ts';
import { HttpConnections } from '../../../../../src/lib/http/dispatcher.ts';
import type { ExchangeOptions, Reply } from '../../../../../src/lib/http/exchange.ts';
// Workers import it lazily, and loading files takes real time.
import '../../../../../src/remote/index.ts';
import { type ClusterShape, VirtualCluster } from '../../simulator/cluster.ts';
import type { EgressFault } from '../../simulator/egress.ts';
import type { VirtualNode } from '../../simulator/node.ts';

const connectTimeoutMs = 10_000;

interface Received {
  readonly by: string;
  readonly key?: string | undefined;
  readonly bytes: number;
  readonly path?: string;
  /** The status in a notification's body. */
  readonly status?: string | undefined;
  readonly body?: string | undefined;
}

/** The HTTP settings by which the scene tells who makes a request. */
export const signedBy = ({ id }: VirtualNode): object => ({ authorization: { credentials: id } });

export class EgressScene {
  readonly cluster: VirtualCluster;
  /** All requests but scrapes. */
  readonly received: Received[] = [];
  paused: VirtualNode | undefined;
  statusFor: (nodeId: string, path: string) => number = () => 200;
  responseMsFor: (nodeId: string, path: string) => number = () => 10;
  responseHeaders: Reply['headers'] = {};
  /** Runs before a request leaves its node. */
  beforeSend: ((nodeId: string) => Promise<void>) | undefined;

  constructor(context: TestContext, seed: number, shape: Partial<ClusterShape>) {
    this.cluster = new VirtualCluster({
      seed,
      nodes: 3,
      copies: 2,
      shards: 6,
      scrapeIntervalMs: 15_000,
      pace: { lateMs: 20, diskMs: 0, copyMs: 0 },
      hasRealNotifiers: true,
      discoveryOf: (id) => this.#discoveryOf(id),
      runsOwnFiles: true,
      ...shape,
    });
    this.cluster.targets.expose = () => 'scraped 1\n';
    context.mock.restoreAll();
    context.mock.method(HttpConnections.prototype, 'exchange', this.#exchange.bind(this));
  }

  async start(): Promise<void> {
    await this.cluster.start();
    await this.cluster.pause(16_000);
  }

  get leader(): VirtualNode {
    return this.cluster.nodes.find(
      (node) => node !== this.paused && node.cluster?.raft.isLeader(),
    ) as VirtualNode;
  }

  get demoted(): readonly string[] {
    return this.cluster.nodes[0]?.cluster?.health.demoted ?? [];
  }

  get wasAnyBlamed(): boolean {
    return this.cluster.trace.some((line) => line.includes('Node cannot reach'));
  }

  block(nodeId: string, fault: EgressFault): void {
    this.cluster.world.egress.faultOf = (id) => (id === nodeId ? fault : undefined);
  }

  heal(): void {
    this.cluster.world.egress.faultOf = () => undefined;
  }

  async status(): Promise<string> {
    const { verdict } = await this.leader.use(({ status }) => status.view());
    // Each node signs its requests with a secret of its own, so the files differ on purpose.
    return verdict.problems
      .filter(({ code }) => code !== 'cluster_unauthenticated' && code !== 'config_mismatch')
      .map(({ code, reason }) => `${code}: ${reason}`)
      .join('\n');
  }

  /** The hosts of the targets that some node scrapes in the coming time. */
  async scrapedWithin(ms: number): Promise<Set<string>> {
    await this.cluster.pause(ms);
    const series = await this.leader.query(
      `count_over_time(scraped[${ms}ms])`,
      Math.floor(this.cluster.world.clock.nowMs()),
    );
    return new Set(series?.map(({ metric }) => metric['instance']?.replace(':80', '') ?? ''));
  }

  async addPager(groupInterval = '5m', nodes: readonly VirtualNode[] = this.cluster.nodes): Promise<void> {
    await this.configurePager('/', groupInterval, nodes);
    await this.cluster.pause(10_000);
  }

  async configurePager(
    path: string,
    groupInterval = '5m',
    nodes: readonly VirtualNode[] = this.cluster.nodes,
  ): Promise<void> {
    const route = { receiver: 'pager', group_by: ['id'], group_wait: '1s', group_interval: groupInterval };
    for (const node of nodes) {
      const receivers = [
        {
          name: 'pager',
          webhook_configs: [{ url: `http://127.0.0.1:1${path}`, http_config: signedBy(node) }],
        },
      ];
      await node.reload({ alertmanager: JSON.stringify({ route, receivers }) });
    }
  }

  /** Starts an incident for each character. Resolves with the requests that arrive within the time. */
  async page(ids: string, withinMs: number, endsAt = '2100-01-01T00:00:00Z'): Promise<Received[]> {
    const alerts = [...ids].map((id) => ({ labels: { alertname: 'A', id }, endsAt }));
    await this.leader.services?.alerts.post(alerts);
    await this.cluster.pause(withinMs);
    return this.received.splice(0);
  }

  async #exchange(
    { hostname, pathname: path }: URL,
    { headers, body, signal }: ExchangeOptions,
  ): Promise<Reply> {
    const all = new Headers(headers);
    const by = all.get('authorization')?.replace('Bearer ', '') ?? '';
    const { egress, clock } = this.cluster.world;
    await egress.failure(by, hostname, clock, connectTimeoutMs, signal);
    await this.beforeSend?.(by);
    const status = /"status":"(\w+)/.exec(String(body))?.[1];
    this.received.push({
      by,
      path,
      status,
      body: status && String(body),
      key: all.get(idempotencyHeader) ?? undefined,
      bytes: body?.length ?? 0,
    });
    await delay(clock, this.responseMsFor(by, path), signal);
    return { status: this.statusFor(by, path), headers: this.responseHeaders };
  }

  #discoveryOf(by: string): CreateDiscovery {
    return (section, deps) => {
      if (section.mechanism === 'static') return createDiscovery(section, deps);
      const refresh = async (signal: AbortSignal): Promise<[]> => {
        await this.cluster.world.egress.failure(by, 'provider', deps.clock, connectTimeoutMs, signal);
        this.received.push({ by, bytes: 0 });
        return [];
      };
      const options = { mechanism: section.mechanism, intervalMs: 5_000, refresh };
      return { start: (publish, signal) => runRefreshLoop(options, deps, publish, signal) };
    };
  }
}
