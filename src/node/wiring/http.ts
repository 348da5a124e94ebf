/** The node's HTTP listeners and the routes mounted on them. */
import type { FastifyInstance } from 'fastify';
import { pause, refusalReporter } from '../../lib/base/index.ts';
import { AnchoredRegex } from '../../lib/model/index.ts';
import { type AccessControl, accessRoutes, controlAccess } from '../../server/access/index.ts';
import {
  alertmanagerApi,
  limitRequests,
  needs,
  prometheusApi,
  pushgatewayApi,
} from '../../server/api/index.ts';
import {
  DashboardCatalog,
  type HttpListener,
  listen,
  registerUi,
  routePrefix,
  type WebSettings,
} from '../../server/web/index.ts';
import { dashboardBackend } from '../backends/dashboard_backend.ts';
import type { Backends } from './backends.ts';
import { reachableAddress } from './cluster_options.ts';
import type { NodeContext } from './context.ts';

/** How long a stopping node lets HTTP requests finish: well below what container runtimes wait before they kill. */
const requestsDeadlineMs = 3_000;

export class HttpServer {
  readonly #context: NodeContext;
  readonly #web: WebSettings;
  readonly #backends: Backends;
  readonly #control: AccessControl;
  readonly #listeners: HttpListener[] = [];
  readonly dashboards: DashboardCatalog;

  constructor(context: NodeContext, web: WebSettings, backends: Backends, control: AccessControl) {
    this.#control = control;
    this.#context = context;
    this.#web = web;
    web.passwords.onRefusal = refusalReporter(context);
    this.#backends = backends;
    this.dashboards = new DashboardCatalog(context.flags.webDashboardsPath, context.log);
  }

  /** The address of the first listener. */
  get address(): string {
    return this.#listeners[0]?.address ?? ':9090';
  }

  get externalUrl(): string {
    const given = this.#context.flags.webExternalUrl.replace(/\/+$/, '');
    if (given !== '' && !given.startsWith('/')) return given;
    const path = given === '' ? routePrefix(this.#context.flags.webRoutePrefix, '') : given;
    return `${this.#web.scheme}://${reachableAddress(this.address)}${path}`;
  }

  async start(): Promise<void> {
    const { flags, log } = this.#context;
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
    const { flags, log } = this.#context;
    const [flag, address] = ['alertmanager.listen-address', flags.alertmanagerListenAddress];
    try {
      await this.#listen(flag, address, (app) => this.#mountAlertmanager(app, ''));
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
    const { flags } = this.#context;
    const limits = { readTimeoutMs: flags.webReadTimeoutMs, connectionsMax: flags.webMaxConnections };
    const options = { flag, settings: this.#web, limits, hasAccessControl: flags.webAccessFile !== '' };
    const mountGuarded = (app: FastifyInstance): Promise<void> => {
      controlAccess(app, this.#control);
      limitRequests(app, flags.webMaxConnections, refusalReporter(this.#context));
      return mount(app);
    };
    this.#listeners.push(await listen(address, mountGuarded, options));
  }

  async #mountPrometheus(app: FastifyInstance): Promise<void> {
    const { flags, clock, registry } = this.#context;
    const prefix = routePrefix(flags.webRoutePrefix, flags.webExternalUrl);
    await app.register(prometheusApi, {
      backend: this.#backends.prometheus,
      inspection: this.#backends.inspection,
      explore: this.#backends.explore,
      rules: this.#backends.rules,
      isRulesApiEnabled: flags.webEnableRulesApi,
      usage: this.#backends.usage,
      metricUse: this.#backends.metricUse,
      dashboards: dashboardBackend(this.dashboards),
      registerPages: (scope) => registerUi(scope, 'prometheus', { homeDashboard: flags.webDashboardsHome }),
      clock,
      registry,
      remoteWrite: {
        isEnabled: flags.webEnableRemoteWriteReceiver,
        acceptedMessages: flags.webRemoteWriteMessages,
      },
      otlp: { isEnabled: flags.webEnableOtlpReceiver },
      transfer: this.#backends.transfer,
      pendingSync: this.#backends.pendingSync,
      isLifecycleEnabled: flags.webEnableLifecycle,
      isAdminEnabled: flags.webEnableAdminApi,
      hasAccessControl: flags.webAccessFile !== '',
      isAgent: flags.isAgent,
      corsOrigin: AnchoredRegex.compile(flags.webCorsOrigin),
      ...(prefix === '' ? {} : { prefix }),
    });
    if (prefix !== '') app.get('/', needs.nothing, (_request, reply) => reply.redirect(`.${prefix}/`));
    await this.#mountAccess(app, prefix);
    await this.#mountAlertmanager(app, `${prefix}/alertmanager`);
    if (flags.webEnablePushgateway) await this.#mountPushgateway(app, `${prefix}/pushgateway`);
  }

  async #mountAccess(app: FastifyInstance, uiPrefix: string): Promise<void> {
    const externalUrl = this.#context.flags.webExternalUrl.replace(/\/+$/, '');
    const options = { control: this.#control, externalUrl, uiPrefix };
    await app.register(accessRoutes, { ...options, prefix: `${uiPrefix}/api/v1/access` });
  }

  async #mountPushgateway(app: FastifyInstance, prefix: string): Promise<void> {
    const options = this.#backends.pushgateway;
    if (options !== undefined) await app.register(pushgatewayApi, { ...options, prefix });
  }

  async #mountAlertmanager(app: FastifyInstance, prefix: string): Promise<void> {
    const options = {
      backend: this.#backends.alertmanager,
      isReady: () => this.#backends.prometheus.ready(),
      routing: this.#backends.inspection,
      registerPages: (scope: FastifyInstance) => registerUi(scope, 'alertmanager'),
      metrics: () => this.#backends.prometheus.metrics(),
    };
    await app.register(alertmanagerApi, { ...options, ...(prefix === '' ? {} : { prefix }) });
    await this.#mountAccess(app, prefix);
  }

  /** No new requests; those under way may finish, but not keep the node from leaving the cluster. */
  async close(): Promise<void> {
    const closed = new AbortController();
    const closing = Promise.all(this.#listeners.map((listener) => listener.close()));
    const late = pause(this.#context.clock, requestsDeadlineMs, closed.signal);
    try {
      await Promise.race([closing, late]);
    } finally {
      closed.abort();
    }
  }
}
