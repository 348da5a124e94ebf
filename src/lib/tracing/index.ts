export type { TracingConfig } from './config.ts';
export { noTracer, type Span, type Tracer, traced } from './tracer.ts';
export { Tracing } from './tracing.ts';
