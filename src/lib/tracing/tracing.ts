/** One thread's tracer. It follows the `tracing` section of prometheus.yml across reloads, and does nothing without one. */
import { isDeepStrictEqual } from 'node:util';
import { Counter, type Logger, type Registry } from '../base/index.ts';
import type { TracingConfig } from './config.ts';
import type { SdkTracer } from './sdk_tracer.ts';
import type { Span, Tracer } from './tracer.ts';

export interface TracingDeps {
  readonly nodeId: string;
  readonly version: string;
  readonly log: Logger;
  readonly registry: Registry;
}

export class Tracing implements Tracer {
  readonly #deps: TracingDeps;
  readonly #spans: Counter;
  #config: TracingConfig | undefined;
  #tracer: SdkTracer | undefined;
  /** Replaced tracers send their last spans in the background, so that a reload does not wait for a collector. */
  #stopping: Promise<unknown> = Promise.resolve();

  constructor(deps: TracingDeps) {
    this.#deps = deps;
    this.#spans = new Counter({
      name: 'torchring_trace_spans_total',
      help: 'Trace spans, by result: sent or lost.',
      labelNames: ['result'],
      registers: [deps.registry],
    });
  }

  /** Undefined turns tracing off. If this rejects, the previous configuration stays in effect. */
  async configure(config: TracingConfig | undefined): Promise<void> {
    if (isDeepStrictEqual(config, this.#config)) return;
    const tracer = config === undefined ? undefined : await this.#open(config);
    this.#stopping = Promise.all([this.#stopping, this.#tracer?.stop()]);
    this.#tracer = tracer;
    this.#config = config;
  }

  async #open(config: TracingConfig): Promise<SdkTracer> {
    const sdk = await import('./sdk_tracer.ts');
    return sdk.SdkTracer.open(config, { ...this.#deps, spans: this.#spans });
  }

  beginRequest(...request: Parameters<Tracer['beginRequest']>): Span | undefined {
    return this.#tracer?.beginRequest(...request);
  }

  beginPart(...part: Parameters<Tracer['beginPart']>): Span | undefined {
    return this.#tracer?.beginPart(...part);
  }

  async stop(): Promise<void> {
    await this.configure(undefined);
    await this.#stopping;
  }
}
