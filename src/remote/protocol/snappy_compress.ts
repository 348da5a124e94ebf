/** Snappy block compression. Decompression is in snappy.ts, on the remote write path. */
export { compress as snappyCompress } from 'snappyjs';
