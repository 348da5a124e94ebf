/** Rewrites the catalog of shard 0 without the sums of histograms behind the digests. */
import assert from 'node:assert/strict';
import { ByteWriter } from '../../../../lib/base/index.ts';
import type { MemoryDisk } from '../../testing/memory_engine.ts';
import { decodeHeader, decodeHeaderDigests } from '../format/block_header.ts';
import { frameChunk, openChunk, Section } from '../index/chunk_frame.ts';
import { splitEntry } from '../stored/catalog_entry.ts';

export function dropHistogramSums(disk: MemoryDisk): void {
  for (const key of disk.keys.filter((one) => one.startsWith('000042'))) {
    const bytes = Buffer.from(key, 'hex');
    const payload = openChunk(bytes, Section.Header, disk.value(key));
    if (payload.length === 0) continue;
    const { rest } = splitEntry(payload);
    const digests = decodeHeaderDigests(decodeHeader(0, 0, rest), rest) ?? assert.fail('no digests');
    const sums = new ByteWriter();
    for (const { histograms = 0 } of digests.values()) sums.varint(histograms + 1);
    disk.set(key, frameChunk(bytes, Section.Header, payload.subarray(0, -sums.length)));
  }
}
