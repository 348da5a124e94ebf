/** Bounds of the transport, shared by both ends. */
import { assert } from '../base/index.ts';

export const messageBytesMax: number = 64 * 1024 * 1024;
/**
 * What may be on its way to a caller before it says that it takes more. With HTTP/2's own 64 KB an answer of 12 MB took twice as
 * long on loopback, and would take a millisecond for each 64 KB between nodes that are a millisecond apart.
 */
export const flowWindowBytes: number = 1024 * 1024;
export const keepaliveTimeMs = 10_000;
export const keepaliveTimeoutMs = 5_000;
export const reconnectBackoffMinMs = 100;
export const reconnectBackoffMaxMs = 1_000;
/** So long a connection may take to come about before another one is tried. */
export const connectMsMin = 3_000;
export const channelsMax = 512;
/** No call may wait longer than this, whatever its caller asked. */
export const deadlineMsMax = 600_000;

assert(reconnectBackoffMinMs <= reconnectBackoffMaxMs, 'reconnect backoff bounds are ordered');
