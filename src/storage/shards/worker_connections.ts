/**
 * A worker's ends of the channel. Each pipe is opened on first use and closes when idle. A sibling is reached over a
 * MessagePort. A worker of another node is reached over a stream to its own port; until that stream is open, and
 * where the port is blocked, the two control threads relay the packets.
 */
import type { MessagePort } from 'node:worker_threads';
import {
  type Clock,
  Counter,
  errorText,
  Gauge,
  type Logger,
  Problems,
  type Registry,
  type Timer,
} from '../../lib/base/index.ts';
import { callThread, type Thread } from '../../lib/calls/index.ts';
import {
  ChannelClient,
  ChannelServer,
  closedError,
  codedError,
  type ListenerDeps,
  type ListenerOptions,
  type OpenPorts,
  openListener,
  openMessagePorts,
  type Pipe,
  portPipe,
  type Serve,
  type WorkerListener,
} from '../../lib/rpc/index.ts';
import type { ClusterView } from './cluster_view.ts';
import { connectCall, listenerOpenedCall, pingCall } from './control_calls.ts';
import { type StoreLayout, storesOfWorker, workerOfShard } from './store_layout.ts';

const noListener = 'worker_port_unavailable';
const retryFirstMs = 1_000;
const retryLongestMs = 60_000;
/** With so many direct streams, a worker opens more only to nodes that it has none to. The worker there passes requests on. */
const streamsMax = 256;

interface Deps {
  readonly control: Thread;
  readonly clock: Clock;
  readonly log: Logger;
  readonly registry: Registry;
  readonly layout: StoreLayout;
  readonly index: number;
  /** Undefined: this worker has no direct streams. */
  readonly listener?: ListenerOptions | undefined;
  readonly serve: Serve;
  /** In place of sockets and MessagePorts. */
  readonly openListener?: typeof openListener | undefined;
  readonly openPorts?: OpenPorts | undefined;
}

/** The way to one worker. */
interface Route {
  direct: ChannelClient | undefined;
  /** Set up by the control thread: a port to a sibling, or a relay. */
  indirect: ChannelClient | undefined;
  failedDials: number;
  /** Infinity while a dial is in progress. */
  nextDialMs: number;
}

function listenerView(
  view: ClusterView,
): Pick<ListenerDeps, 'clusterId' | 'advertisedHost' | 'olderMembers'> {
  const hasOlder = (): boolean => view.hasOlderMembers;
  return {
    clusterId: () => view.clusterId,
    advertisedHost: () => view.listenersOf(view.self)?.host,
    olderMembers: {
      arePossible: hasOlder,
      areExpected: hasOlder,
      expect: () => undefined,
      areRuledOut: () => false,
      ruleOut: () => undefined,
    },
  };
}

export class WorkerConnections {
  readonly #view: ClusterView;
  readonly #deps: Deps;
  /** By node, then by a sibling's index or a worker's port. Port 0 stands for any worker of the node. */
  readonly #routes = new Map<string, Map<number, Route>>();
  readonly #ends = new Set<ChannelClient | ChannelServer>();
  #streams = 0;
  readonly #requests: Counter;
  #listener: WorkerListener | undefined;
  #isOpening = false;
  #isStopped = false;
  #retry: Timer | undefined;

  constructor(view: ClusterView, deps: Deps) {
    this.#view = view;
    this.#deps = deps;
    this.#requests = new Counter({
      name: 'torchring_worker_requests_total',
      help: 'Requests that the workers of this node have received from other workers, here or on other nodes.',
      registers: [deps.registry],
    });
    const streams = (): number => this.#streams;
    new Gauge({
      name: 'torchring_worker_lines',
      help: 'Direct streams that this node has opened to workers of other nodes.',
      registers: [deps.registry],
      collect(): void {
        this.set(streams());
      },
    });
  }

  /** The channel to the node's worker with the shard, or to one that passes requests on. Throws after `stop`. */
  to(nodeId: string, shard: number): ChannelClient {
    if (this.#isStopped) throw closedError('this worker is stopping');
    const isSibling = nodeId === this.#view.self;
    const key = this.workerOf(nodeId, shard);
    const route = this.#routeTo(nodeId, key);
    if (route.direct !== undefined) return route.direct;
    const other = this.#streams >= streamsMax ? this.#anyStreamTo(nodeId) : undefined;
    if (other !== undefined) return other;
    if (!isSibling && key !== 0) void this.#dial(nodeId, key, route);
    route.indirect ??= this.#connect(nodeId, shard, route);
    return route.indirect;
  }

  /** A sibling's index, or the port of another node's worker. That is 0 until all workers of the node listen. */
  workerOf(nodeId: string, shard: number): number {
    if (nodeId === this.#view.self) return workerOfShard(shard, this.#deps.layout);
    const ports = this.#portsOf(nodeId);
    return ports[shard % ports.length] ?? 0;
  }

  #anyStreamTo(nodeId: string): ChannelClient | undefined {
    for (const { direct } of this.#routes.get(nodeId)?.values() ?? [])
      if (direct !== undefined) return direct;
    return undefined;
  }

  /** The channel to a worker that has one of the shards. The workers of this node choose different ones. */
  toAny(nodeId: string, shards: readonly number[]): ChannelClient {
    const { index } = this.#deps;
    const ports = this.#portsOf(nodeId);
    const workers = [...new Set(ports)];
    const counterpart = shards.find(
      (shard) => ports.length > 0 && ports[shard % ports.length] === workers[index % workers.length],
    );
    return this.to(nodeId, counterpart ?? shards[index % shards.length] ?? 0);
  }

  /** Undefined while there is no pipe to the worker with that port. */
  trafficTo(nodeId: string, port: number): ChannelClient['traffic'] | undefined {
    const route = this.#routes.get(nodeId)?.get(port);
    return (route?.direct ?? route?.indirect)?.traffic;
  }

  /** Serves a port that the control thread has passed on. */
  accept(port: MessagePort): void {
    this.#serve(portPipe(port));
  }

  /** To be called when the members have changed. */
  reconcile(): void {
    const { self } = this.#view;
    if (this.#view.hasOthers) void this.#listen();
    for (const [nodeId, routes] of this.#routes) {
      if (nodeId === self) continue;
      const ports = this.#view.isLive(nodeId) ? this.#portsOf(nodeId) : undefined;
      for (const [port, route] of routes) {
        if (ports !== undefined && (port === 0 ? ports.length === 0 : ports.includes(port))) continue;
        routes.delete(port);
        route.direct?.close(closedError(`the worker of ${nodeId} is gone`));
        route.indirect?.retire();
      }
      if (routes.size === 0) this.#routes.delete(nodeId);
    }
  }

  stop(): void {
    this.#isStopped = true;
    this.#retry?.cancel();
    for (const end of this.#ends) end.close(closedError('the worker is stopping'));
    this.#listener?.close();
  }

  /** The port for shard `s` is at `s % length`. Empty until all workers of the node listen. */
  #portsOf(nodeId: string): readonly number[] {
    return this.#view.listenersOf(nodeId)?.ports ?? [];
  }

  #routeTo(nodeId: string, key: number): Route {
    let routes = this.#routes.get(nodeId);
    if (routes === undefined) {
      routes = new Map();
      this.#routes.set(nodeId, routes);
    }
    let route = routes.get(key);
    if (route === undefined) {
      route = { direct: undefined, indirect: undefined, failedDials: 0, nextDialMs: 0 };
      routes.set(key, route);
    }
    return route;
  }

  #client(nodeId: string, pipe: Pipe, onClose: () => void): ChannelClient {
    const { clock, control } = this.#deps;
    const client: ChannelClient = new ChannelClient(pipe, {
      peer: nodeId,
      clock,
      isLocal: nodeId === this.#view.self,
      pingNode: () => callThread(control, pingCall, nodeId),
      onClose: () => {
        this.#ends.delete(client);
        onClose();
      },
    });
    this.#ends.add(client);
    return client;
  }

  #connect(nodeId: string, shard: number, route: Route): ChannelClient {
    const { control, openPorts = openMessagePorts } = this.#deps;
    const { port1, port2: port } = openPorts();
    const client: ChannelClient = this.#client(nodeId, portPipe(port1), () => {
      if (route.indirect === client) route.indirect = undefined;
    });
    callThread(control, connectCall, { nodeId, shard, port }, { transfer: [port] }).catch((error: unknown) =>
      client.close(codedError(error)),
    );
    return client;
  }

  async #dial(nodeId: string, port: number, route: Route): Promise<void> {
    const { clock, log } = this.#deps;
    if (this.#listener === undefined || clock.monotonicMs() < route.nextDialMs) return;
    if (!this.#view.isLive(nodeId)) return;
    route.nextDialMs = Number.POSITIVE_INFINITY;
    try {
      const pipe = await this.#listener.dial({ host: this.#view.listenersOf(nodeId)?.host ?? '', port });
      if (this.#isStopped || this.#routes.get(nodeId)?.get(port) !== route) {
        pipe.close(closedError('the stream is no longer needed'));
        return;
      }
      this.#streams++;
      route.failedDials = 0;
      route.direct = this.#client(nodeId, pipe, () => {
        this.#streams--;
        route.direct = undefined;
      });
      route.indirect?.retire();
      route.indirect = undefined;
    } catch (error) {
      route.failedDials++;
      const text = 'Failed to open a worker stream; using the cluster port instead';
      log.debug({ node: nodeId, err: errorText(error) }, text);
    }
    const pauseMs = Math.min(retryFirstMs * 2 ** Math.max(0, route.failedDials - 1), retryLongestMs);
    route.nextDialMs = clock.monotonicMs() + pauseMs;
  }

  #serve(pipe: Pipe): void {
    const { clock } = this.#deps;
    const serve: Serve = (request, context) => {
      this.#requests.inc();
      return this.#deps.serve(request, context);
    };
    const server: ChannelServer = new ChannelServer(pipe, serve, clock, () => this.#ends.delete(server));
    this.#ends.add(server);
    if (this.#isStopped) server.close(closedError('the worker is stopping'));
  }

  async #listen(): Promise<void> {
    const {
      clock,
      log,
      registry,
      control,
      listener: options,
      openListener: open = openListener,
    } = this.#deps;
    if (options === undefined || this.#isOpening || this.#isStopped) return;
    this.#isOpening = true;
    const onCaller = (nodeId: string, pipe: Pipe): void => {
      if (!this.#view.isLive(nodeId)) throw closedError(`${nodeId} is not a live member of this cluster`);
      this.#serve(pipe);
    };
    let listener: WorkerListener | undefined;
    try {
      listener = await open(options, { clock, log, onCaller, ...listenerView(this.#view) });
      const opened = { stores: storesOfWorker(this.#deps.index, this.#deps.layout), port: listener.port };
      Problems.of(registry).clear(noListener);
      this.#listener = listener;
      if (this.#isStopped) listener.close();
      else await callThread(control, listenerOpenedCall, opened);
    } catch (error) {
      listener?.close();
      this.#listener = undefined;
      if (!this.#isStopped) this.#listenLater(errorText(error));
    }
  }

  #listenLater(err: string): void {
    const { clock, log, registry } = this.#deps;
    log.warn({ err }, 'Failed to listen for worker streams; using the cluster port instead');
    const message = `A worker cannot listen for worker streams, so traffic uses the slower cluster port: ${err}`;
    Problems.of(registry).report({ code: noListener, severity: 'warning', message });
    this.#retry = clock.after(retryLongestMs, () => {
      this.#isOpening = false;
      void this.#listen();
    });
  }
}
