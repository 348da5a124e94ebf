/**
 * V8 starts a full collection whenever buffers have grown by some tens of megabytes. A bulk transfer allocates few objects, so it
 * gets there before a collection of the young generation, which frees the same buffers in about a millisecond.
 */

/** Each byte is copied into several buffers on its way. */
const collectAfterBytes = 2 << 20;

let streamedBytes = 0;

/** Counts bytes that pass through short-lived buffers, and frees those once they add up. Needs `--expose-gc`. */
export function noteStreamed(bytes: number): void {
  streamedBytes += bytes;
  if (streamedBytes < collectAfterBytes) return;
  streamedBytes = 0;
  globalThis.gc?.({ type: 'minor' });
}

/** Frees the whole buffer behind `bytes` at once. One that has waited for I/O is old by then, and would need a full collection. */
export function freeBuffer(bytes: Uint8Array): void {
  (bytes.buffer as ArrayBuffer).transfer(0);
}
