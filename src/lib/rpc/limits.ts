/** Bounds of the transport, shared by both ends. */
import { assert } from '../base/index.ts';

export const messageBytesMax: number = 64 * 1024 * 1024;
/** The HTTP/2 flow control window. The default of 64 KB would cost a round trip for each 64 KB of a large message. */
export const flowWindowBytes: number = 8 << 20;
/** For connections between cluster ports. */
export const keepaliveOptions = {
  'grpc.keepalive_time_ms': 10_000,
  'grpc.keepalive_timeout_ms': 5_000,
} as const;
export const reconnectBackoffMinMs = 100;
export const reconnectBackoffMaxMs = 1_000;
/** How long a connection attempt may take before another one is made. */
export const connectMsMin = 3_000;
export const channelsMax = 512;
/** No call may wait longer than this, whatever its caller asked. */
export const deadlineMsMax = 600_000;

assert(reconnectBackoffMinMs <= reconnectBackoffMaxMs, 'reconnect backoff bounds are ordered');
