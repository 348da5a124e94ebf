/**
 * glibc keeps freed buffers resident unless they lie at the end of its heap. After a burst of large queries that can be a
 * tenth of the memory limit. Only `malloc_trim` returns them to the system, and Node.js has no call for it.
 */
import { createRequire } from 'node:module';

type Trim = (keptBytes: number) => number;

/** Null if it is not available. */
let trim: Trim | null | undefined;

/**
 * The optional library Koffi calls the C function. It is missing after `--omit=optional`, and other C libraries lack the function.
 * Only its binary is a dependency, because the package `koffi` has an install script, about which npm warns.
 */
function loadTrim(): Trim | null {
  if (process.platform !== 'linux') return null;
  try {
    return createRequire(import.meta.url)(`@koromix/koffi-linux-${process.arch}`)
      .load('libc.so.6')
      .func('int malloc_trim(size_t)');
  } catch {
    return null;
  }
}

/** Gives the freed memory of all threads back to the system, in about 10 ms. Returns false where that is not possible. */
export function returnFreedMemory(): boolean {
  if (trim === undefined) trim = loadTrim();
  trim?.(0);
  return trim !== null;
}
