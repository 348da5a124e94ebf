/** Spans as the bytes of an OTLP export request (proto/torchring/v1/trace.proto). */
import { create, toBinary } from '@bufbuild/protobuf';
import { TraceExportSchema } from '../../proto/gen/torchring/v1/trace_pb.ts';
import type { SpanAttributes } from './tracer.ts';

export interface FinishedSpan {
  /** In hexadecimal; `parentId` is empty where there is none. */
  readonly traceId: string;
  readonly spanId: string;
  readonly parentId: string;
  readonly name: string;
  readonly kind: 'server' | 'client';
  readonly startMs: number;
  readonly endMs: number;
  readonly attributes: SpanAttributes;
  readonly failure: string | undefined;
}

const kinds = { server: 2, client: 3 } as const;
const errorStatus = 2;

type Attribute = {
  key: string;
  value: { value: { case: 'stringValue'; value: string } | { case: 'intValue'; value: bigint } };
};

const attributesOf = (attributes: SpanAttributes): Attribute[] =>
  Object.entries(attributes).map(([key, value]) => ({
    key,
    value: {
      value:
        typeof value === 'string'
          ? { case: 'stringValue', value }
          : { case: 'intValue', value: BigInt(Math.round(value)) },
    },
  }));

/** Microseconds are all that a float of today's milliseconds has. */
const nanosOf = (ms: number): bigint => BigInt(Math.round(ms * 1000)) * 1000n;

export function encodeSpans(
  spans: readonly FinishedSpan[],
  resource: SpanAttributes,
  version: string,
): Uint8Array<ArrayBuffer> {
  const message = create(TraceExportSchema, {
    resourceSpans: [
      {
        resource: { attributes: attributesOf(resource) },
        scopeSpans: [
          {
            scope: { name: 'torchring', version },
            spans: spans.map(
              ({ traceId, spanId, parentId, name, kind, startMs, endMs, attributes, failure }) => ({
                traceId: Buffer.from(traceId, 'hex'),
                spanId: Buffer.from(spanId, 'hex'),
                parentSpanId: Buffer.from(parentId, 'hex'),
                name,
                kind: kinds[kind],
                startTimeUnixNano: nanosOf(startMs),
                endTimeUnixNano: nanosOf(endMs),
                attributes: attributesOf(attributes),
                ...(failure === undefined ? {} : { status: { code: errorStatus, message: failure } }),
              }),
            ),
          },
        ],
      },
    ],
  });
  return toBinary(TraceExportSchema, message);
}
