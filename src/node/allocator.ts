/**
 * glibc keeps freed buffers resident unless they lie at the end of its heap. After a burst of large queries that can be a
 * tenth of the memory limit. Only `malloc_trim` returns them to the system, and Node.js has no call for it.
 */
import { createRequire } from 'node:module';

type Trim = (keptBytes: number) => number;

let trim: Trim | undefined;

/** The optional library Koffi calls the C function. Without it, or with another C library, the memory stays for reuse. */
function loadTrim(): Trim {
  try {
    return createRequire(import.meta.url)('koffi')
      .load('libc.so.6')
      .func('int malloc_trim(size_t)');
  } catch {
    return () => 0;
  }
}

/** Gives the freed memory of all threads back to the system. It takes some milliseconds. */
export function returnFreedMemory(): void {
  if (process.platform !== 'linux') return;
  trim ??= loadTrim();
  trim(0);
}
