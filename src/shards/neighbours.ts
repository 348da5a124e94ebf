/**
 * The workers of other nodes with which this one has a line, past both control threads. Of two nodes the one with the smaller
 * id connects. Where there is no line, since there is a firewall between them or it is not there yet, the control threads know a way, and so they do
 * without a majority of the control group, when more has to be thought of than who owns what.
 */
import type { Duplex } from 'node:stream';
import {
  type Clock,
  errorText,
  Gauge,
  type Logger,
  Problems,
  type Registry,
  type Timer,
} from '../base/index.ts';
import {
  type OpenedListener,
  openListener,
  type Serve,
  type StreamListenerOptions,
  WorkerStream,
} from '../rpc/index.ts';
import type { ActorRef } from '../runtime/index.ts';
import type { ClusterView } from './cluster_view.ts';
import type { ControlMessage } from './messages.ts';

const noListener = 'worker_port_unavailable';
const tellDeadlineMs = 10_000;
const retryFirstMs = 1_000;
const retryLongestMs = 60_000;
/** Of one worker; nodes beyond that are reached by the control threads. */
const linesMax = 256;

interface Deps {
  readonly control: ActorRef<ControlMessage>;
  readonly clock: Clock;
  readonly log: Logger;
  readonly registry: Registry;
  /** Those that this worker has. */
  readonly stores: readonly number[];
  readonly serve: Serve;
  /** In place of a listener and connections. */
  readonly openListener?: typeof openListener | undefined;
}

/** What the worker at the other end of a line has of some shards. */
export interface StreamShare {
  readonly line: WorkerStream;
  readonly shards: readonly number[];
}

/** Shards by the ports of the workers that have them. */
interface PartedShards {
  readonly ports: readonly number[];
  readonly byPort: readonly (readonly [port: number, shards: readonly number[]])[];
}

/** A door of another worker that this one connects to. */
interface Dialled {
  attempts: number;
  isTrying: boolean;
  notBeforeMs: number;
}

/** Of the worker that has the shard; 0: it takes no lines. */
function portOf(ports: readonly number[], shard: number): number {
  return ports[shard % ports.length] ?? 0;
}

export class Neighbours {
  readonly #view: ClusterView;
  /** Undefined: this worker has no lines. */
  readonly #options: StreamListenerOptions | undefined;
  readonly #deps: Deps;
  /** By node and port. */
  readonly #lines = new Map<string, Map<number, WorkerStream>>();
  readonly #dialled = new Map<string, Dialled>();
  readonly #parted = new WeakMap<readonly number[], PartedShards>();
  #listener: OpenedListener | undefined;
  #isOpening = false;
  #isStopped = false;
  #retry: Timer | undefined;

  constructor(view: ClusterView, options: StreamListenerOptions | undefined, deps: Deps) {
    this.#view = view;
    this.#options = options;
    this.#deps = deps;
    const count = (): number => this.#count;
    new Gauge({
      name: 'torchring_worker_lines',
      help: 'Open worker streams to other nodes.',
      registers: [deps.registry],
      collect(): void {
        this.set(count());
      },
    });
  }

  /** The line to the worker of that node which has the shard, if it is to be used now. */
  streamTo(nodeId: string, shard: number): WorkerStream | undefined {
    const lines = this.#lines.get(nodeId);
    if (lines === undefined || !this.#view.hasQuorum) return undefined;
    const { ports = [] } = this.#view.listenersOf(nodeId) ?? {};
    return lines.get(portOf(ports, shard));
  }

  /**
   * The lines to the workers of that node which have the shards, each with its own. Undefined where one is missing. Queries ask with
   * the same lists as long as no table comes: what of a list belongs to whom is found out once.
   */
  streamsTo(nodeId: string, shards: readonly number[]): readonly StreamShare[] | undefined {
    const lines = this.#lines.get(nodeId);
    const ports = this.#view.listenersOf(nodeId)?.ports;
    if (lines === undefined || ports === undefined || !this.#view.hasQuorum) return undefined;
    let parted = this.#parted.get(shards);
    if (parted?.ports !== ports) {
      const byPort = Map.groupBy(shards, (shard) => portOf(ports, shard));
      parted = { ports, byPort: [...byPort] };
      this.#parted.set(shards, parted);
    }
    const shares: StreamShare[] = [];
    for (const [port, own] of parted.byPort) {
      const line = lines.get(port);
      if (line === undefined) return undefined;
      shares.push({ line, shards: own });
    }
    return shares;
  }

  /** Follows the members; to be called when they have changed. */
  reconcile(): void {
    if (this.#options === undefined || this.#isStopped || !this.#view.hasOthers) return;
    if (this.#listener === undefined) {
      if (!this.#isOpening) void this.#open(this.#options);
      return;
    }
    for (const [nodeId, lines] of this.#lines) {
      const ports = this.#view.listenersOf(nodeId)?.ports ?? [];
      for (const [port, line] of lines) {
        const isGone = !this.#view.isLive(nodeId) || (ports.length > 0 && !ports.includes(port));
        if (isGone) line.end('the worker is gone');
      }
    }
    for (const key of this.#dialled.keys())
      if (!this.#view.isLive(key.slice(0, key.lastIndexOf(' ')))) this.#dialled.delete(key);
    for (const nodeId of this.#view.live) {
      const listeners = nodeId > this.#view.self ? this.#view.listenersOf(nodeId) : undefined;
      for (const port of new Set(listeners?.ports)) {
        const isNew = port !== 0 && this.#lines.get(nodeId)?.has(port) !== true;
        if (isNew) void this.#dial(this.#listener, nodeId, listeners?.host ?? '', port);
      }
    }
  }

  stop(): void {
    this.#isStopped = true;
    this.#retry?.cancel();
    for (const lines of this.#lines.values())
      for (const line of lines.values()) line.end('this worker is stopping');
    this.#listener?.close();
  }

  async #open(options: StreamListenerOptions): Promise<void> {
    const { clock, log, control, stores, openListener: open = openListener } = this.#deps;
    this.#isOpening = true;
    let listener: OpenedListener | undefined;
    try {
      listener = await open(options, {
        ...{ clock, log },
        clusterId: () => this.#view.clusterId,
        onCaller: ({ nodeId, port }, stream) => this.#connected(nodeId, port, stream),
      });
      const { port } = listener;
      Problems.of(this.#deps.registry).clear(noListener);
      await control.ask<void>(
        (replyTo) => ({ type: 'listenerOpened', stores, port, replyTo }),
        tellDeadlineMs,
      );
      if (this.#isStopped) listener.close();
      else this.#listener = listener;
      this.reconcile();
    } catch (error) {
      listener?.close();
      log.warn(
        { err: errorText(error) },
        'Failed to listen for worker streams; using the cluster port instead',
      );
      const message = `A worker cannot listen for worker streams, so traffic uses the slower cluster port: ${errorText(error)}`;
      Problems.of(this.#deps.registry).report({ code: noListener, severity: 'warning', message });
      this.#retryLater(retryLongestMs);
    } finally {
      this.#isOpening = false;
    }
  }

  async #dial(listener: OpenedListener, nodeId: string, host: string, port: number): Promise<void> {
    const { clock, log } = this.#deps;
    const key = `${nodeId} ${port}`;
    const dialled = this.#dialled.get(key) ?? { attempts: 0, isTrying: false, notBeforeMs: 0 };
    const backoffMs = dialled.notBeforeMs - clock.monotonicMs();
    if (backoffMs > 0) this.#retryLater(Math.ceil(backoffMs));
    if (dialled.isTrying || backoffMs > 0 || this.#count >= linesMax) return;
    this.#dialled.set(key, dialled);
    dialled.isTrying = true;
    try {
      this.#connected(nodeId, port, await listener.dial({ host, port }));
      this.#dialled.delete(key);
    } catch (error) {
      log.debug(
        { node: nodeId, err: errorText(error) },
        'Failed to open a worker stream; using the cluster port instead',
      );
      const pauseMs = Math.min(retryFirstMs * 2 ** dialled.attempts++, retryLongestMs);
      dialled.notBeforeMs = clock.monotonicMs() + pauseMs;
      dialled.isTrying = false;
      this.#retryLater(pauseMs);
    }
  }

  get #count(): number {
    let count = 0;
    for (const { size } of this.#lines.values()) count += size;
    return count;
  }

  #retryLater(afterMs: number): void {
    if (this.#isStopped) return;
    this.#retry ??= this.#deps.clock.after(afterMs, () => {
      this.#retry = undefined;
      this.reconcile();
    });
  }

  #connected(nodeId: string, port: number, stream: Duplex): void {
    // Release 0.1.0 sends no cluster ID; a node of another cluster is never a live member.
    if (this.#isStopped || this.#count >= linesMax || !this.#view.isLive(nodeId)) {
      stream.destroy();
      return;
    }
    const { clock, serve } = this.#deps;
    const lines = this.#lines.get(nodeId) ?? new Map<number, WorkerStream>();
    this.#lines.set(nodeId, lines);
    const line: WorkerStream = new WorkerStream(stream, {
      ...{ peer: nodeId, clock, serve },
      onEnd: () => {
        if (lines.get(port) !== line) return;
        lines.delete(port);
        if (lines.size === 0 && this.#lines.get(nodeId) === lines) this.#lines.delete(nodeId);
        this.#retryLater(retryFirstMs);
      },
    });
    const before = lines.get(port);
    lines.set(port, line);
    before?.end('replaced by a new stream');
  }
}
