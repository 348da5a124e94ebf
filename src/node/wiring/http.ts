/** The node's HTTP listeners and the routes mounted on them. */
import type { AddressInfo } from 'node:net';
import type { FastifyInstance } from 'fastify';
import type { LoadedAlertmanagerConfig } from '../../alerts/alertmanager/index.ts';
import { pause, refusalReporter } from '../../lib/base/index.ts';
import { AnchoredRegex, type Labels, type SeriesScope } from '../../lib/model/index.ts';
import {
  type AccessControl,
  accessRoutes,
  applyExtraLabels,
  controlAccess,
  guardSecondPath,
} from '../../server/access/index.ts';
import {
  admitRequests,
  alertmanagerApi,
  limitRequests,
  needs,
  type PushgatewayApiOptions,
  prometheusApi,
  pushgatewayApi,
  refuseCrossOriginChanges,
  refuseUnknownHosts,
} from '../../server/api/index.ts';
import {
  type HttpListener,
  hostAndPort,
  listen,
  registerUi,
  routePrefix,
  type WebSettings,
} from '../../server/web/index.ts';
import { NodeAlertmanagerBackend } from '../backends/alertmanager_backend.ts';
import { NodeBackend } from '../backends/prometheus_backend.ts';
import { pushgatewayBackend } from '../backends/pushgateway_backend.ts';
import { routingTree } from '../backends/routing_tree.ts';
import { transferBackend } from '../backends/transfer_backend.ts';
import { clusterRoutes } from '../routes/cluster.ts';
import { dashboardRoutes } from '../routes/dashboards.ts';
import { exploreRoutes } from '../routes/explore.ts';
import { findingsRoutes } from '../routes/findings.ts';
import { inspectionRoutes } from '../routes/inspection.ts';
import { countMetricUse, metricUseRoutes } from '../routes/metric_use.ts';
import { type NodeApi, withRules } from '../routes/node_api.ts';
import { ownerRoutes } from '../routes/owners.ts';
import { replayRoutes } from '../routes/replay.ts';
import { sloRoutes } from '../routes/slos.ts';
import { usageRoutes } from '../routes/usage.ts';
import { reachableAddress } from './cluster_options.ts';
import { remoteBackend } from './remote.ts';

/** Torchring's own routes under `/api/v1`. */
const routes = [
  clusterRoutes,
  dashboardRoutes,
  exploreRoutes,
  findingsRoutes,
  inspectionRoutes,
  metricUseRoutes,
  ownerRoutes,
  replayRoutes,
  sloRoutes,
  usageRoutes,
];
/** How long a stopping node lets HTTP requests finish: well below what container runtimes wait before they kill. */
export const requestsDeadlineMs = 3_000;

export class HttpServer {
  readonly #node: NodeApi;
  readonly #web: WebSettings;
  readonly #prometheus: NodeBackend;
  readonly #alertmanager: NodeAlertmanagerBackend;
  readonly #pushgateway: PushgatewayApiOptions | undefined;
  readonly #control: AccessControl;
  readonly #listeners: HttpListener[] = [];
  /** Undefined for the default of --web.cors.origin, which lets every origin read and none make changes. */
  readonly #givenOrigins: AnchoredRegex | undefined;
  /** The host of --alertmanager.listen-address, as an IP address once it is bound. */
  #alertmanagerHost: string;

  constructor(node: NodeApi, web: WebSettings, control: AccessControl) {
    this.#control = control;
    this.#node = node;
    this.#web = web;
    const { givenNames, webCorsOrigin, alertmanagerListenAddress } = node.flags;
    this.#givenOrigins = givenNames.has('web.cors.origin') ? AnchoredRegex.compile(webCorsOrigin) : undefined;
    this.#alertmanagerHost = hostAndPort(alertmanagerListenAddress).host;
    web.passwords.onRefusal = refusalReporter(node);
    this.#prometheus = new NodeBackend(node, remoteBackend(node));
    this.#pushgateway = pushgatewayBackend(node);
    this.#alertmanager = new NodeAlertmanagerBackend({
      ...node,
      config: () => this.#routing,
      // Its port needs no flag for a reload, so that must not reach the other files.
      reload: () => node.reload('alertmanager'),
      clusterName: node.flags.clusterName,
      startedAtMs: node.clock.nowMs(),
    });
  }

  get #routing(): LoadedAlertmanagerConfig | undefined {
    return this.#node.services()?.teamRouting.config ?? this.#node.config().alertmanager;
  }

  /** The address of the first listener. */
  get address(): string {
    return this.#listeners[0]?.address ?? ':9090';
  }

  get externalUrl(): string {
    const given = this.#node.flags.webExternalUrl.replace(/\/+$/, '');
    if (given !== '' && !given.startsWith('/')) return given;
    const path = given === '' ? routePrefix(this.#node.flags.webRoutePrefix, '') : given;
    return `${this.#web.scheme}://${reachableAddress(this.address)}${path}`;
  }

  async start(): Promise<void> {
    const { flags, log } = this.#node;
    for (const address of flags.webListenAddresses) {
      await this.#listen('web.listen-address', address, (app) => this.#mountPrometheus(app));
      log.info({ address }, 'Listening for HTTP requests');
    }
    await this.#listenForAlertmanager();
    if (flags.pushgatewayListenAddress !== '') {
      await this.#listen('pushgateway.listen-address', flags.pushgatewayListenAddress, (app) =>
        this.#mountPushgateway(app, ''),
      );
    }
  }

  /** Beside a running Alertmanager the default port is taken, and a node that notifies nobody does not need it. */
  async #listenForAlertmanager(): Promise<void> {
    const { flags, log } = this.#node;
    const [flag, address] = ['alertmanager.listen-address', flags.alertmanagerListenAddress];
    try {
      await this.#listen(flag, address, (app) => {
        app.server.once('listening', () => {
          this.#alertmanagerHost = (app.server.address() as AddressInfo).address;
        });
        return this.#mountAlertmanager(app, '');
      });
    } catch (error) {
      const isTaken = ((error as Error).cause as NodeJS.ErrnoException | undefined)?.code === 'EADDRINUSE';
      if (!isTaken || flags.alertmanagerConfigFile !== '' || flags.givenNames.has(flag)) throw error;
      log.warn(
        { address },
        'The Alertmanager port is taken; starting without it, because --alertmanager.config.file is not set. --alertmanager.listen-address chooses another',
      );
    }
  }

  async #listen(
    flag: string,
    address: string,
    mount: (app: FastifyInstance) => Promise<void>,
  ): Promise<void> {
    const { flags, clock, log } = this.#node;
    const ownHost = URL.parse(flags.webExternalUrl)?.hostname ?? [];
    const limits = { readTimeoutMs: flags.webReadTimeoutMs, connectionsMax: flags.webMaxConnections };
    const options = { flag, settings: this.#web, limits, hasAccessControl: flags.webAccessFile !== '' };
    const mountGuarded = (app: FastifyInstance): Promise<void> => {
      if (flags.webAllowedHosts.length > 0) refuseUnknownHosts(app, flags.webAllowedHosts.concat(ownHost));
      controlAccess(app, this.#control);
      applyExtraLabels(app);
      // After access control, so that the audit log names the user whose login a page tried to use.
      refuseCrossOriginChanges(app, { trusted: this.#givenOrigins, clock, log });
      limitRequests(app, flags.webMaxConnections, refusalReporter(this.#node));
      admitRequests(app, this.#node.entrances, clock);
      return mount(app);
    };
    this.#listeners.push(await listen(address, mountGuarded, options));
  }

  async #mountPrometheus(app: FastifyInstance): Promise<void> {
    const node = this.#node;
    const { flags, clock, registry } = node;
    const prefix = routePrefix(flags.webRoutePrefix, flags.webExternalUrl);
    countMetricUse(app, node);
    await app.register(prometheusApi, {
      backend: this.#prometheus,
      rules: () => withRules(node).ruleEditor,
      isRulesApiEnabled: flags.webEnableRulesApi,
      teams: {
        backend: () => withRules(node).teamEditor,
        isEnabled: flags.teamsEnable,
        allowedHosts: flags.teamsAllowedHosts,
        continues: flags.teamsContinue,
      },
      registerRoutes(api) {
        for (const register of routes) register(api, node);
      },
      registerPages: (scope) => registerUi(scope, 'prometheus', { homeDashboard: flags.webDashboardsHome }),
      clock,
      registry,
      remoteWrite: {
        isEnabled: flags.webEnableRemoteWriteReceiver,
        acceptedMessages: flags.webRemoteWriteMessages,
      },
      otlp: { isEnabled: flags.webEnableOtlpReceiver },
      transfer: transferBackend(node),
      pendingSync: node.pendingSync,
      isLifecycleEnabled: flags.webEnableLifecycle,
      isAdminEnabled: flags.webEnableAdminApi,
      isAgent: flags.isAgent,
      corsOrigin: AnchoredRegex.compile(flags.webCorsOrigin),
      ...(prefix === '' ? {} : { prefix }),
    });
    if (prefix !== '') app.get('/', needs.nothing, (_request, reply) => reply.redirect(`.${prefix}/`));
    await this.#mountAccess(app, prefix);
    await app.register(async (scope) => {
      guardSecondPath(scope, 'alertmanager.listen-address', () => this.#alertmanagerHost);
      await this.#mountAlertmanager(scope, `${prefix}/alertmanager`);
      // Grafana expects this API and a team's configuration under one base.
      await scope.register(alertmanagerApi, this.#alertmanagerOptions(`${prefix}/mimir/alertmanager`));
    });
    if (flags.webEnablePushgateway) await this.#mountPushgateway(app, `${prefix}/pushgateway`);
  }

  async #mountAccess(app: FastifyInstance, uiPrefix: string): Promise<void> {
    const externalUrl = this.#node.flags.webExternalUrl.replace(/\/+$/, '');
    const options = { control: this.#control, externalUrl, uiPrefix };
    await app.register(accessRoutes, { ...options, prefix: `${uiPrefix}/api/v1/access` });
  }

  async #mountPushgateway(app: FastifyInstance, prefix: string): Promise<void> {
    const options = this.#pushgateway;
    if (options !== undefined) await app.register(pushgatewayApi, { ...options, prefix });
  }

  /** Only the Alertmanager's own port has no prefix. */
  #alertmanagerOptions(prefix: string) {
    return {
      backend: this.#alertmanager,
      isReady: () => this.#prometheus.ready(),
      corsOrigin: this.#givenOrigins,
      // On the main port, every reload needs the flag.
      isReloadEnabled: prefix === '' || this.#node.flags.webEnableLifecycle,
      ...(prefix === '' ? {} : { prefix }),
    };
  }

  async #mountAlertmanager(app: FastifyInstance, prefix: string): Promise<void> {
    const options = {
      ...this.#alertmanagerOptions(prefix),
      routing: {
        routingTree: (labels?: Labels, scope?: SeriesScope) => routingTree(this.#routing, labels, scope),
      },
      registerPages: (scope: FastifyInstance) => registerUi(scope, 'alertmanager'),
      metrics: () => this.#prometheus.metrics(),
    };
    await app.register(alertmanagerApi, options);
    await this.#mountAccess(app, prefix);
  }

  /** No new requests; those under way may finish, but not keep the node from leaving the cluster. */
  async close(): Promise<void> {
    const closed = new AbortController();
    const closing = Promise.all(this.#listeners.map((listener) => listener.close()));
    const late = pause(this.#node.clock, requestsDeadlineMs, closed.signal);
    try {
      await Promise.race([closing, late]);
    } finally {
      closed.abort();
    }
  }
}
