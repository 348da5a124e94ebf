/**
 * A Bloom filter of metric names, in base64. It is stored in Raft, so its size and hash must not change. With 5,000
 * names, it also matches 0.2% of all others.
 */
import { hash } from 'node:crypto';

const filterBytes = 8_192;
const bitsPerName = 8;

function bitsOf(name: string): number[] {
  const digest = hash('sha256', name, 'buffer');
  return Array.from({ length: bitsPerName }, (_, i) => digest.readUInt16LE(2 * i));
}

/** The filter that matches these names, and all that the other filters match. */
export function metricFilterOf(names: readonly string[], others: readonly string[]): string {
  const bytes = Buffer.alloc(filterBytes);
  for (const other of others) {
    const added = Buffer.from(other, 'base64');
    for (let at = 0; at < filterBytes; at++) bytes[at] = (bytes[at] as number) | (added[at] as number);
  }
  for (const bit of names.flatMap(bitsOf)) bytes[bit >> 3] = (bytes[bit >> 3] as number) | (1 << (bit & 7));
  return bytes.toString('base64');
}

export function mayHaveMetric(filter: string, name: string): boolean {
  const bytes = Buffer.from(filter, 'base64');
  return bitsOf(name).every((bit) => ((bytes[bit >> 3] as number) & (1 << (bit & 7))) !== 0);
}
