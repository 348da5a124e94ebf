/** What a query's way through the cluster is written down with. A span's place in its trace is a text, as W3C Trace Context has it. */

export type SpanAttributes = Readonly<Record<string, string | number>>;

export interface Span {
  /** For what belongs to it, here or at another node. */
  readonly traceparent: string;
  /** With what went wrong, if anything. */
  end(error?: unknown): void;
}

export interface Tracer {
  /** Something that a client asked for, whose `traceparent` may be there. Undefined when this one is not traced. */
  beginRequest(name: string, traceparent: string | undefined, attributes: SpanAttributes): Span | undefined;
  /** A part of it: traced when that is. */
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
