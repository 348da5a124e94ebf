/**
 * Traces of queries, as `tracing` in prometheus.yml asks for them: spans are gathered and sent to a collector in batches. One that does
 * not take them costs spans, which are counted, and nothing else.
 */
import { isDeepStrictEqual } from 'node:util';
import {
  type Clock,
  Counter,
  errorText,
  type Logger,
  type Random,
  type Registry,
  type Timer,
} from '../base/index.ts';
import type { TracingConfig } from './config.ts';
import type { FinishedSpan } from './encode_spans.ts';
import { formatTraceparent, parseTraceparent, type SpanPlace } from './span_texts.ts';
import type { Span, SpanAttributes, Tracer } from './tracer.ts';

/** Spans that wait to be sent; further ones are lost. */
const waitingMax = 8192;
const batchMax = 512;
const batchMs = 5_000;

export interface SpanExporter {
  /** Rejects when the collector has not taken them. */
  send(spans: readonly FinishedSpan[]): Promise<void>;
  close(): void;
}

export interface TracingDeps {
  readonly clock: Clock;
  readonly random: Random;
  readonly log: Logger;
  readonly registry: Registry;
  /** Rejects on a certificate that can't be read. */
  readonly open: (config: TracingConfig) => Promise<SpanExporter>;
}

export class Tracing implements Tracer {
  readonly #deps: TracingDeps;
  readonly #spans: Counter;
  #config: TracingConfig | undefined;
  #exporter: SpanExporter | undefined;
  #waiting: FinishedSpan[] = [];
  #timer: Timer | undefined;
  #isFailing = false;

  constructor(deps: TracingDeps) {
    this.#deps = deps;
    this.#spans = new Counter({
      name: 'torchring_trace_spans_total',
      help: 'Trace spans, by result: sent or lost.',
      labelNames: ['result'],
      registers: [deps.registry],
    });
  }

  /** Undefined: nothing is traced. Rejects when the exporter can't be made; the old one goes on then. */
  async configure(config: TracingConfig | undefined): Promise<void> {
    if (isDeepStrictEqual(config, this.#config)) return;
    const exporter = config === undefined ? undefined : await this.#deps.open(config);
    this.#exporter?.close();
    this.#exporter = exporter;
    this.#config = config;
  }

  beginRequest(name: string, traceparent: string | undefined, attributes: SpanAttributes): Span | undefined {
    if (this.#config === undefined) return undefined;
    const parent = parseTraceparent(traceparent);
    // Whoever asks has decided already; else it is this node's to draw.
    const isSampled = parent?.isSampled ?? this.#fraction() < this.#config.samplingFraction;
    if (!isSampled) return undefined;
    return this.#begin(
      name,
      'server',
      parent ?? { traceId: this.#hex(4), spanId: '', isSampled },
      attributes,
    );
  }

  beginPart(
    name: string,
    kind: 'client' | 'server',
    traceparent: string | undefined,
    attributes: SpanAttributes,
  ): Span | undefined {
    const parent = this.#config === undefined ? undefined : parseTraceparent(traceparent);
    return parent?.isSampled === true ? this.#begin(name, kind, parent, attributes) : undefined;
  }

  #begin(name: string, kind: FinishedSpan['kind'], parent: SpanPlace, attributes: SpanAttributes): Span {
    const { clock } = this.#deps;
    const startMs = clock.nowMs();
    const sinceMs = clock.monotonicMs();
    const { traceId, spanId: parentId } = parent;
    const spanId = this.#hex(2);
    return {
      traceparent: formatTraceparent({ traceId, spanId, isSampled: true }),
      end: (error) => {
        const endMs = startMs + clock.monotonicMs() - sinceMs;
        const failure = error === undefined ? undefined : errorText(error);
        this.#finish({ traceId, spanId, parentId, name, kind, startMs, endMs, attributes, failure });
      },
    };
  }

  #fraction(): number {
    return this.#deps.random.below(2 ** 32) / 2 ** 32;
  }

  /** Of so many words of 32 bits, never all zeros. */
  #hex(words: number): string {
    const texts = Array.from({ length: words }, () => this.#deps.random.below(2 ** 32));
    if (Math.max(...texts) === 0) texts[0] = 1;
    return texts.map((word) => word.toString(16).padStart(8, '0')).join('');
  }

  #finish(span: FinishedSpan): void {
    if (this.#waiting.length >= waitingMax) {
      this.#spans.inc({ result: 'lost' });
      return;
    }
    this.#waiting.push(span);
    if (this.#waiting.length >= batchMax) this.#flushSoon(0);
    else this.#flushSoon(batchMs);
  }

  #flushSoon(delayMs: number): void {
    if (this.#timer !== undefined && delayMs > 0) return;
    this.#timer?.cancel();
    this.#timer = this.#deps.clock.after(delayMs, () => {
      this.#timer = undefined;
      void this.flush();
    });
  }

  /** Sends what waits. Never rejects. */
  async flush(): Promise<void> {
    const exporter = this.#exporter;
    const spans = this.#waiting;
    this.#waiting = [];
    for (let at = 0; at < spans.length; at += batchMax) {
      const batch = spans.slice(at, at + batchMax);
      try {
        if (exporter === undefined) throw new Error('tracing was turned off');
        await exporter.send(batch);
        this.#spans.inc({ result: 'sent' }, batch.length);
        this.#isFailing = false;
      } catch (error) {
        this.#spans.inc({ result: 'lost' }, batch.length);
        const endpoint = this.#config?.endpoint;
        if (!this.#isFailing)
          this.#deps.log.warn({ endpoint, err: errorText(error) }, 'traces are not taken');
        this.#isFailing = true;
      }
    }
  }

  async stop(): Promise<void> {
    this.#timer?.cancel();
    await this.flush();
    this.#exporter?.close();
  }
}
