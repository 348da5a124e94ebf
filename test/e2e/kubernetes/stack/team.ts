/** A team that runs kube-prometheus-stack: its application, its receivers, and its values. */
import { once } from 'node:events';
import { createServer, type IncomingMessage } from 'node:http';
import type { AddressInfo } from 'node:net';
import { buffer, json } from 'node:stream/consumers';
import { uncompressSync } from 'snappy';
import type { Received } from '../../../harness/api.ts';
import { hasShortNames } from './stack.ts';

export const intervalSeconds = 10;

const alert = (name: string, expr: string, more: object = {}, severity = 'critical') => ({
  alert: name,
  expr,
  labels: { severity, namespace: severity === 'info' ? 'quiet' : 'shop' },
  ...more,
});

const rules = [
  { record: 'shop:orders:rate1m', expr: 'rate(shop_orders_total[1m])' },
  // The label comes from the default scrape class.
  alert('ShopErrors', 'shop_errors{env="prod"} > 0', { for: '20s' }),
  alert('ShopErrors', 'shop_errors > 0', { for: '40s' }, 'warning'),
  alert('ShopSlowBurn', 'shop_errors > 0', { for: '1h' }),
  alert('ShopKnownIssue', 'shop_errors > 0'),
  alert('ShopFlapped', 'shop_flapping > 0', { keep_firing_for: '1h' }),
  alert('ShopRestarted', 'increase(shop_restarts_total[1h]) > 0'),
  alert('ShopBatchMissing', 'absent_over_time(shop_batch[1h]) and on () shop_errors'),
  // The stack's InfoInhibitor, a rule over ALERTS, inhibits this one.
  alert('QuietInfo', 'shop_errors > 0', { for: '20s' }, 'info'),
  alert('ShopIncident', 'shop_incident > 0'),
];

/** How a team's release differs from the chart's defaults. */
export interface Setup {
  readonly replicas: number;
  readonly shards: number;
  readonly routePrefix?: string;
  readonly portName?: string;
  readonly reloadStrategy?: string;
}

export class Team {
  readonly setup: Setup;
  /** The application's series, apart from a counter of seconds. */
  readonly metrics: Map<string, number> = new Map();
  /** `RECEIVER STATUS ALERT SEVERITY`, for each alert of each notification. */
  readonly pages: string[] = [];
  /** The latest remote write request, whose label names are readable as text. */
  lastWrite = '';
  #address = '';

  constructor(setup: Setup) {
    this.setup = setup;
  }

  async listen(host: string): Promise<void> {
    const server = createServer(async (request, response) => {
      response.setHeader('content-type', 'text/plain; version=0.0.4');
      response.end(await this.#respond(request).catch(() => ''));
    });
    await once(server.listen(0, host).unref(), 'listening');
    this.#address = `${host}:${(server.address() as AddressInfo).port}`;
  }

  async #respond(request: IncomingMessage): Promise<string> {
    if (request.url === '/metrics') {
      const series = [...this.metrics, ['shop_orders_total', Math.floor(Date.now() / 1000)]];
      return request.headers.authorization === 'Bearer made-up'
        ? series.map((each) => `${each.join(' ')}\n`).join('')
        : '';
    }
    if (request.url === '/write') {
      const text = uncompressSync(await buffer(request)).toString('latin1');
      if (text.includes('__name__')) this.lastWrite = text;
      return '';
    }
    const { alerts } = (await json(request)) as Received['payload'];
    for (const { status, labels } of alerts)
      this.pages.push(`${request.url?.slice(1)} ${status} ${labels['alertname']} ${labels['severity']}`);
    return '';
  }

  /** `spec` is added to `prometheusSpec`. */
  values(spec: object = {}): object {
    const off = { enabled: false };
    const token = {
      apiVersion: 'v1',
      kind: 'Secret',
      metadata: { name: 'shop' },
      stringData: { token: 'made-up' },
    };
    // A test cluster has no images of the exporters and Grafana, and its control plane runs outside pods.
    const absent = [
      'kubeStateMetrics',
      'nodeExporter',
      'kubeApiServer',
      'kubeControllerManager',
      'kubeScheduler',
      'kubeEtcd',
      'kubeProxy',
      'coreDns',
    ];
    return {
      ...Object.fromEntries(absent.map((name) => [name, off])),
      grafana: off,
      cleanPrometheusOperatorObjectNames: hasShortNames,
      prometheusOperator: { admissionWebhooks: off, tls: off },
      additionalPrometheusRules: [{ name: 'shop', groups: [{ name: 'shop', rules }] }],
      extraManifests: this.setup.replicas === 1 ? { token } : [token],
      alertmanager: { config: this.#alertmanagerConfig() },
      prometheus: { prometheusSpec: { ...this.#prometheusSpec(), ...spec } },
    };
  }

  #alertmanagerConfig(): object {
    const receiver = (name: string) => ({
      name,
      webhook_configs: [{ url: `http://${this.#address}/${name}` }],
    });
    return {
      route: {
        receiver: 'chat',
        group_by: ['alertname', 'severity'],
        group_wait: '2s',
        group_interval: '5s',
        routes: [
          { receiver: 'null', matchers: ['alertname =~ "Watchdog|InfoInhibitor"'] },
          { receiver: 'pager', matchers: ['severity = critical'] },
        ],
      },
      receivers: [{ name: 'null' }, receiver('pager'), receiver('chat')],
    };
  }

  #prometheusSpec(): object {
    return {
      ...this.setup,
      scrapeInterval: `${intervalSeconds}s`,
      evaluationInterval: `${intervalSeconds}s`,
      externalLabels: { cluster: 'prod' },
      enableRemoteWriteReceiver: true,
      secrets: ['shop'],
      storageSpec: {
        volumeClaimTemplate: {
          spec: { accessModes: ['ReadWriteOnce'], resources: { requests: { storage: '10Gi' } } },
        },
      },
      scrapeClasses: [
        {
          name: 'default',
          default: true,
          relabelings: [{ action: 'replace', targetLabel: 'env', replacement: 'prod' }],
        },
      ],
      remoteWrite: [
        {
          url: `http://${this.#address}/write`,
          writeRelabelConfigs: [{ sourceLabels: ['__name__'], regex: 'shop_orders_total', action: 'keep' }],
        },
      ],
    };
  }

  /** The application's ScrapeConfig. One of another name has no token, and so gets no series that would raise the alerts again. */
  scrapeConfig(name = 'shop'): object {
    return {
      apiVersion: 'monitoring.coreos.com/v1alpha1',
      kind: 'ScrapeConfig',
      metadata: { name, labels: { release: 'kps' } },
      spec: {
        staticConfigs: [{ targets: [this.#address] }],
        ...(name === 'shop' && { authorization: { credentials: { name: 'shop', key: 'token' } } }),
      },
    };
  }
}
