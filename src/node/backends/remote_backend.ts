/** Remote write, OTLP, remote read and federation, spread over this node's workers in turn. */

import {
  type CallerCounts,
  federateCall,
  type LocalWorkers,
  otlpCall,
  readCall,
  readEndCall,
  readNextCall,
  type TableState,
  writeCall,
} from '../../actors/index.ts';
import type { OtlpRules, WriteRules } from '../../formats/remote/index.ts';
import { federateContentType, negotiateFederateFormat } from '../../formats/remote/settings.ts';
import {
  type Clock,
  CodedError,
  Counter,
  Entrance,
  type EntranceObserver,
  errorText,
  Gauge,
  type OnRefusal,
  OverloadError,
  type Registry,
  snappySize,
  u32At,
} from '../../lib/base/index.ts';
import { callThread, type Thread } from '../../lib/calls/index.ts';
import {
  clientKinds,
  type FederateResponse,
  type OtlpBody,
  type Permit,
  type QueryOptions,
  type ReadResponse,
  type RemoteBackend,
  requestCost,
  type Sender,
  tooLargeText,
  type WriteProtocol,
  type WriteResponse,
} from '../../server/api/index.ts';
import type { Policy } from '../../storage/policy/index.ts';
import type { RemoteWriteOutcome } from '../../storage/shards/index.ts';
import type { OtlpConfig, PrometheusConfig } from '../config/config_types.ts';
import { sumsDeltas } from '../flags/features.ts';
import { partialResponseFor } from './partial_response.ts';
import { RoutingWorker } from './routing_worker.ts';

const readsWaitingMax = 1_000;

const unnamedSender: Sender = { source: '', name: '', waitMaxMs: clientKinds.other.waitMaxMs };
const nothingWritten = { samplesWritten: 0, histogramsWritten: 0, exemplarsWritten: 0, refused: 0 };

interface ReceivedWrite {
  readonly permit: Permit;
  readonly sender: Sender;
  /** Uncompressed. */
  readonly bytes: number;
  readonly signal: AbortSignal | undefined;
}

export interface RemoteBackendDeps {
  readonly workers: LocalWorkers;
  readonly entrances: { readonly writes: Entrance; readonly bodyBytesMax: number };
  /** Names of --enable-feature. */
  readonly features: readonly string[];
  readonly limits: {
    readonly readSamplesMax: number;
    readonly readsMax: number;
    readonly frameBytesMax: number;
    readonly lookbackMs: number;
  };
  /** --query.partial-response. */
  readonly partialResponse: boolean;
  readonly tableState: () => Promise<TableState>;
  /** Undefined until the configuration is loaded. */
  readonly config: () => Pick<PrometheusConfig, 'global' | 'otlp'> | undefined;
  /** A section of the policy in force. Throws CodedError `unavailable` while the policy is not known. */
  readonly policy?: <Name extends keyof Policy>(section: Name) => Policy[Name] | undefined;
  /** Why no write may be acknowledged now, if so. */
  readonly minorityRefusal?: () => string | undefined;
  /** Whether every member runs 0.11 or later. */
  readonly isUpgraded?: () => boolean;
  readonly onUse?: (permit: Permit, counts: CallerCounts) => void;
  readonly readObserver?: EntranceObserver;
  readonly onRefusal?: OnRefusal;
  readonly clock: Clock;
  readonly registry: Registry;
}

export class NodeRemoteBackend implements RemoteBackend {
  readonly #deps: RemoteBackendDeps;
  readonly #features: { readonly zeroSamples: boolean; readonly typeAndUnitLabels: boolean };
  readonly #reads: Entrance;
  readonly #readWarnings: Counter;
  readonly #routing: RoutingWorker;
  readonly #federationErrors: Counter;
  readonly #federationWarnings: Counter;
  #lastId = 0;

  constructor(deps: RemoteBackendDeps) {
    this.#deps = deps;
    this.#routing = new RoutingWorker(deps.workers, deps.clock);
    this.#features = {
      zeroSamples: deps.features.includes('created-timestamp-zero-ingestion'),
      typeAndUnitLabels: deps.features.includes('type-and-unit-labels'),
    };
    const reads = new Entrance({
      clock: deps.clock,
      // A stream lasts as long as its client takes, so its duration says nothing about the load.
      capacity: { size: Number.POSITIVE_INFINITY },
      observer: deps.readObserver,
      entriesMax: deps.limits.readsMax,
      waitingMax: readsWaitingMax,
    });
    this.#reads = reads;
    const registers = [deps.registry];
    new Gauge({
      name: 'prometheus_remote_read_handler_queries',
      help: 'The current number of remote read queries that are either in execution or queued on the handler.',
      registers,
      collect(): void {
        this.set(reads.inside + reads.waiting);
      },
    });
    this.#readWarnings = new Counter({
      name: 'torchring_remote_read_warnings_total',
      help: 'Remote reads that succeeded although a gap says that samples may be missing.',
      registers,
    });
    this.#federationErrors = new Counter({
      name: 'prometheus_web_federation_errors_total',
      help: 'Total number of errors that occurred while sending federation responses.',
      registers,
    });
    this.#federationWarnings = new Counter({
      name: 'prometheus_web_federation_warnings_total',
      help: 'Total number of warnings that occurred while sending federation responses.',
      registers,
    });
  }

  async write(
    body: Uint8Array,
    protocol: WriteProtocol,
    signal?: AbortSignal,
    permit: Permit = {},
    sender: Sender = unnamedSender,
  ): Promise<WriteResponse> {
    return this.#admitted({ permit, sender, bytes: snappySize(body), signal }, (worker) => {
      const replicaLabel = this.#deps.policy?.('haSenders')?.replicaLabel;
      const request = {
        body,
        protocol,
        ...this.#features,
        ...this.#writeRules(permit),
        replicaLabel,
      };
      return callThread(worker, writeCall, request, { transfer: movable(body) });
    });
  }

  async otlp(
    body: OtlpBody,
    signal?: AbortSignal,
    permit: Permit = {},
    sender: Sender = unnamedSender,
  ): Promise<WriteResponse> {
    return this.#admitted({ permit, sender, bytes: otlpSize(body), signal }, (worker) => {
      const rules = {
        ...otlpRules(this.#config().otlp, sumsDeltas(this.#deps.features) ? 'totals' : 'native'),
        ...this.#features,
        lookbackMs: this.#deps.limits.lookbackMs,
      };
      const request = { body, rules, ...this.#writeRules(permit) };
      return callThread(worker, otlpCall, request, { transfer: movable(body.bytes) });
    });
  }

  #writeRules({ scope, tenant, consumer, extraLabels }: Permit): WriteRules {
    const relabeling = this.#deps.policy?.('writeRelabelConfigs');
    return {
      scope,
      tenant,
      ...(extraLabels && { extraLabels, staysAtEntry: this.#deps.isUpgraded?.() === false }),
      // Only relabeling needs it, and a node that has just started does not know it yet.
      tenantLabel: relabeling && this.#deps.policy?.('tenants')?.label,
      consumer,
      metadataOwner: scope,
      relabeling,
    };
  }

  async #admitted(
    { permit, sender, bytes, signal }: ReceivedWrite,
    write: (worker: Thread) => Promise<RemoteWriteOutcome>,
  ): Promise<WriteResponse> {
    const { writes, bodyBytesMax } = this.#deps.entrances;
    if (bytes > bodyBytesMax) return { status: 400, message: tooLargeText(bodyBytesMax), ...nothingWritten };
    const early = this.#minorityRefusal();
    if (early !== undefined) return early;
    const work = { source: sender.source, name: sender.name, cost: requestCost + bytes };
    const response = await unlessUnavailable(() =>
      writes.pass(work, sender.waitMaxMs, signal, () => this.#routing.run(sender.source, bytes, write)),
    );
    // The quorum may have been lost while the write waited for replicas.
    return this.#minorityRefusal() ?? this.#counted(permit, response);
  }

  #minorityRefusal(): WriteResponse | undefined {
    const message = this.#deps.minorityRefusal?.();
    return message === undefined
      ? undefined
      : { status: 503, message, closesConnection: true, ...nothingWritten };
  }

  #counted(permit: Permit, response: RemoteWriteOutcome): WriteResponse {
    // After a 503 the sender sends the samples again.
    if (response.status === 503) return response;
    const { samplesWritten, histogramsWritten, exemplarsWritten, relabeled } = response;
    this.#deps.onUse?.(permit, { samples: samplesWritten + histogramsWritten });
    if (relabeled === undefined) return response;
    const { dropped, collidingSamples, collidingSeries } = relabeled;
    const droppedSamples = dropped.floats + dropped.histograms;
    this.#deps.onUse?.(permit, { droppedSamples, collidingSamples, collidingSeries });
    // A sender of protocol 2 counts whatever is not confirmed as failed.
    return {
      ...response,
      samplesWritten: samplesWritten + dropped.floats,
      histogramsWritten: histogramsWritten + dropped.histograms,
      exemplarsWritten: exemplarsWritten + dropped.exemplars,
    };
  }

  get hasWaitingReads(): boolean {
    return this.#reads.waiting > 0;
  }

  async read(
    body: Uint8Array,
    signal: AbortSignal,
    permit: Permit = {},
    client: string = permit.consumer ?? '',
  ): Promise<ReadResponse> {
    const { scope } = permit;
    const ticket = await this.#reads
      .enter({ source: client, cost: 1 }, Number.POSITIVE_INFINITY, signal)
      .catch((error: unknown) => {
        if (!(error instanceof OverloadError)) throw error;
        this.#deps.onRefusal?.('remote_read_queue', client);
        throw new CodedError('too_many_reads', 'too many remote reads are waiting, try again later');
      });
    const id = ++this.#lastId;
    let worker: Thread | undefined;
    // Also runs if the client disconnects before reading anything, in which case the pieces are never iterated.
    const end = (): void => {
      if (worker !== undefined) callThread(worker, readEndCall, id).catch(() => undefined);
      ticket.leave();
    };
    signal.addEventListener('abort', end, { once: true });
    try {
      const { readSamplesMax, frameBytesMax } = this.#deps.limits;
      const { externalLabels } = this.#config().global;
      const blocked = this.#deps.policy?.('blockedQueries');
      const spec = { id, body, externalLabels, samplesMax: readSamplesMax, frameBytesMax, scope, blocked };
      if ((await this.#deps.tableState()).isTableOld)
        throw new CodedError('incomplete', 'nodes that may hold some of the data are unreachable');
      signal.throwIfAborted();
      worker = this.#deps.workers.next();
      const start = await callThread(worker, readCall, spec, { signal });
      if ('warning' in start) {
        if (permit.refusesPartial) throw new CodedError('incomplete', start.warning);
        this.#readWarnings.inc();
      }
      if (start.type === 'chunks') {
        // The worker may have opened the stream after it was told to end it.
        if (signal.aborted) end();
        return { ...start, pieces: pieces(worker, id, end) };
      }
      end();
      if (start.type === 'refused' && start.isBlocked) this.#deps.onUse?.(permit, { blockedQueries: 1 });
      return start;
    } catch (error) {
      end();
      if (!(error instanceof CodedError)) throw error;
      return { type: 'refused', status: 503, message: errorText(error) };
    }
  }

  async federate(
    selectors: readonly string[],
    accept: string,
    options: Permit & Pick<QueryOptions, 'partialResponse'> = {},
    signal?: AbortSignal,
  ): Promise<FederateResponse> {
    const format = negotiateFederateFormat(accept);
    try {
      const { externalLabels } = this.#config().global;
      const table = await this.#deps.tableState();
      const nowMs = this.#deps.clock.nowMs();
      const spec = {
        selectors,
        format,
        externalLabels,
        nowMs,
        lookbackMs: this.#deps.limits.lookbackMs,
        scope: options.scope,
        partialResponse: partialResponseFor(options, this.#deps.partialResponse),
        ...table,
      };
      const outcome = await callThread(this.#deps.workers.next(), federateCall, spec, { signal });
      if (outcome.status >= 500) this.#federationErrors.inc();
      if (outcome.status !== 200) return outcome;
      this.#federationWarnings.inc(outcome.warnings);
      return { status: 200, body: outcome.body, contentType: federateContentType(format) };
    } catch (error) {
      if (!(error instanceof CodedError)) throw error;
      this.#federationErrors.inc();
      return { status: 503, message: errorText(error) };
    }
  }

  /** Throws CodedError `unavailable` while the node starts. */
  #config(): Pick<PrometheusConfig, 'global' | 'otlp'> {
    const config = this.#deps.config();
    if (config === undefined) throw new CodedError('unavailable', 'this node is starting');
    return config;
  }
}

/** The parts of a streamed response, as the worker produces them. */
async function* pieces(worker: Thread, id: number, end: () => void): AsyncGenerator<Uint8Array> {
  try {
    for (;;) {
      const { bytes, isLast } = await callThread(worker, readNextCall, id);
      if (bytes.length > 0) yield bytes;
      if (isLast) return;
    }
  } finally {
    end();
  }
}

/** A gzip stream ends with its uncompressed size. A damaged one ends with anything, hence the bound. */
function otlpSize({ bytes, isGzip }: OtlpBody): number {
  if (!isGzip || bytes.length < 4) return bytes.length;
  return Math.max(bytes.length, Math.min(u32At(bytes, bytes.length - 4), 100 * bytes.length));
}

/** The body's buffer, if it is not shared. It is transferred to the worker, because this thread no longer needs it. */
function movable({ buffer, byteLength }: Uint8Array): ArrayBuffer[] {
  return buffer instanceof ArrayBuffer && buffer.byteLength === byteLength ? [buffer] : [];
}

/** Nothing was acknowledged if no worker responds, so the sender must retry. */
async function unlessUnavailable(
  write: () => Promise<RemoteWriteOutcome>,
): Promise<RemoteWriteOutcome & WriteResponse> {
  try {
    return await write();
  } catch (error) {
    if (!(error instanceof CodedError)) throw error;
    return {
      status: 503,
      message: errorText(error),
      ...nothingWritten,
      ...(error instanceof OverloadError && { isOverloaded: true }),
    };
  }
}

/** The section `otlp` and the features that belong to it. */
function otlpRules(otlp: OtlpConfig, deltas: OtlpRules['deltas']): OtlpRules {
  const { translationStrategy, promoteAllResourceAttributes: promoteAll } = otlp;
  return {
    withSuffixes: translationStrategy.endsWith('WithSuffixes'),
    allowUtf8: !translationStrategy.startsWith('Underscore'),
    sanitizeUnderscore: otlp.labelNameUnderscoreSanitization,
    preserveUnderscores: otlp.labelNamePreserveMultipleUnderscores,
    promoteAll,
    resourceAttributes: promoteAll ? otlp.ignoreResourceAttributes : otlp.promoteResourceAttributes,
    promoteScope: otlp.promoteScopeMetadata,
    keepIdentifyingAttributes: otlp.keepIdentifyingResourceAttributes,
    convertToNhcb: otlp.convertHistogramsToNhcb,
    deltas,
  };
}
