/** Samples, batches and encodes spans with the OpenTelemetry SDK. Loaded only when tracing is configured. */
import {
  type Tracer as ApiTracer,
  type Context,
  defaultTextMapGetter,
  ROOT_CONTEXT,
  SpanKind,
  SpanStatusCode,
  trace,
} from '@opentelemetry/api';
import { ExportResultCode, W3CTraceContextPropagator } from '@opentelemetry/core';
import { ProtobufTraceSerializer } from '@opentelemetry/otlp-transformer';
import { resourceFromAttributes } from '@opentelemetry/resources';
import {
  BatchSpanProcessor,
  ParentBasedSampler,
  type ReadableSpan,
  TraceIdRatioBasedSampler,
  TracerProvider,
} from '@opentelemetry/sdk-trace';
import { type Counter, errorText, type Logger } from '../base/index.ts';
import type { TracingConfig } from './config.ts';
import { openExporter } from './exporters.ts';
import type { Span, SpanAttributes, SpanExporter, Tracer } from './tracer.ts';

/** Spans that wait to be sent; further ones are lost. */
const waitingMax = 8192;
const spanKinds = { client: SpanKind.CLIENT, server: SpanKind.SERVER } as const;
const propagator = new W3CTraceContextPropagator();

interface Deps {
  readonly nodeId: string;
  readonly version: string;
  readonly log: Logger;
  /** Counts spans by result. */
  readonly spans: Counter;
}

const contextOf = (traceparent: string | undefined): Context =>
  propagator.extract(ROOT_CONTEXT, { traceparent }, defaultTextMapGetter);

export class SdkTracer implements Tracer {
  readonly #deps: Deps;
  readonly #endpoint: string;
  readonly #exporter: SpanExporter;
  readonly #provider: TracerProvider;
  readonly #tracer: ApiTracer;
  #waiting = 0;
  #isFailing = false;
  #isStopped = false;

  /** Rejects if a certificate cannot be read. */
  static async open(config: TracingConfig, deps: Deps): Promise<SdkTracer> {
    return new SdkTracer(config, await openExporter(config), deps);
  }

  private constructor(config: TracingConfig, exporter: SpanExporter, deps: Deps) {
    this.#deps = deps;
    this.#endpoint = config.endpoint;
    this.#exporter = exporter;
    const batches = new BatchSpanProcessor({
      maxQueueSize: waitingMax,
      exporter: {
        export: (spans, done) => void this.#send(spans).then(() => done({ code: ExportResultCode.SUCCESS })),
        shutdown: async () => undefined,
      },
    });
    this.#provider = new TracerProvider({
      resource: resourceFromAttributes({
        'service.name': 'torchring',
        'service.version': deps.version,
        'service.instance.id': deps.nodeId,
      }),
      sampler: new ParentBasedSampler({ root: new TraceIdRatioBasedSampler(config.samplingFraction) }),
      spanProcessors: [batches],
    });
    this.#tracer = this.#provider.getTracer('torchring', deps.version);
  }

  beginRequest(name: string, traceparent: string | undefined, attributes: SpanAttributes): Span | undefined {
    return this.#begin(name, SpanKind.SERVER, contextOf(traceparent), attributes);
  }

  beginPart(
    name: string,
    kind: 'client' | 'server',
    traceparent: string | undefined,
    attributes: SpanAttributes,
  ): Span | undefined {
    const parent = contextOf(traceparent);
    if (trace.getSpanContext(parent) === undefined) return undefined;
    return this.#begin(name, spanKinds[kind], parent, attributes);
  }

  #begin(name: string, kind: SpanKind, parent: Context, attributes: SpanAttributes): Span | undefined {
    const span = this.#tracer.startSpan(name, { kind, attributes }, parent);
    if (!span.isRecording()) return undefined;
    const { traceId, spanId } = span.spanContext();
    return {
      traceparent: `00-${traceId}-${spanId}-01`,
      end: (error) => {
        if (!span.isRecording()) return;
        // The SDK would drop this span without counting it.
        if (this.#isStopped || this.#waiting >= waitingMax) {
          this.#deps.spans.inc({ result: 'lost' });
          return;
        }
        if (error !== undefined) span.setStatus({ code: SpanStatusCode.ERROR, message: errorText(error) });
        this.#waiting++;
        span.end();
      },
    };
  }

  async #send(spans: ReadableSpan[]): Promise<void> {
    try {
      await this.#exporter.send(ProtobufTraceSerializer.serializeRequest(spans) ?? new Uint8Array(0));
      this.#deps.spans.inc({ result: 'sent' }, spans.length);
      this.#isFailing = false;
    } catch (error) {
      this.#deps.spans.inc({ result: 'lost' }, spans.length);
      this.#warnOnce(error);
    }
    this.#waiting -= spans.length;
  }

  #warnOnce(error: unknown): void {
    if (this.#isFailing) return;
    this.#isFailing = true;
    this.#deps.log.warn(
      { endpoint: this.#endpoint, err: errorText(error) },
      'Failed to export traces; dropping spans',
    );
  }

  /** Sends the waiting spans first. Never rejects. */
  async stop(): Promise<void> {
    this.#isStopped = true;
    await this.#provider.shutdown().catch((error: unknown) => this.#warnOnce(error));
    this.#exporter.close();
  }
}
