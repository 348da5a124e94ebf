/** Tracing of a query across the cluster. A span's position in its trace is a W3C Trace Context string. */

export type SpanAttributes = Readonly<Record<string, string | number>>;

export interface Span {
  /** The parent for child spans, on this node or another. */
  readonly traceparent: string;
  /** With what went wrong, if anything. */
  end(error?: unknown): void;
}

export interface Tracer {
  /** Starts the span of a client's request, under its `traceparent` if any. Undefined if it is not sampled. */
  beginRequest(name: string, traceparent: string | undefined, attributes: SpanAttributes): Span | undefined;
  /** Starts a child span, if the parent is traced. */
  beginPart(
    name: string,
    kind: 'client' | 'server',
    traceparent: string | undefined,
    attributes: SpanAttributes,
  ): Span | undefined;
}

/** A connection to a collector. */
export interface SpanExporter {
  /** Sends an OTLP export request. Rejects if the collector does not accept it. */
  send(request: Uint8Array): Promise<void>;
  close(): void;
}

export const noTracer: Tracer = { beginRequest: () => undefined, beginPart: () => undefined };

/** Runs `work` as a span. */
export async function traced<T>(span: Span | undefined, work: () => Promise<T>): Promise<T> {
  try {
    const result = await work();
    span?.end();
    return result;
  } catch (error) {
    span?.end(error);
    throw error;
  }
}
