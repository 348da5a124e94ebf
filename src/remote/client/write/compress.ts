/** Snappy takes most of the time of a request, so the native library is used on the platforms that have it. */
import { createRequire } from 'node:module';
import { snappyCompress } from '../../protocol/index.ts';

const require = createRequire(import.meta.url);

function load(): (bytes: Uint8Array) => Uint8Array {
  try {
    return require('snappy').compressSync;
  } catch {
    return snappyCompress;
  }
}

export const compress: (bytes: Uint8Array) => Uint8Array = load();
