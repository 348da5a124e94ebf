import { finished } from 'node:stream/promises';
import { createGunzip } from 'node:zlib';
import { InputBudget, inputBytesMax, noRoomForInput } from './input_budget.ts';

/** Each chunk of output is a round trip to the thread pool. */
const chunkBytes = { min: 16 * 1024, max: 1024 * 1024 } as const;
const usualRatio = 16;

/** What all unfinished calls of this thread hold. Admission cannot count it, because a stream may lie about its size. */
let heldBytes = 0;

/** Resolves with undefined if the result is larger than `bytesMax`. Rejects with InputLimitError or zlib's error. */
export async function gunzipInput(
  bytes: Uint8Array,
  subject: string,
  bytesMax: number,
): Promise<Buffer | undefined> {
  const chunkSize = Math.min(chunkBytes.max, Math.max(chunkBytes.min, bytes.length * usualRatio));
  const [stream, budget] = [createGunzip({ chunkSize }), new InputBudget(subject)];
  const chunks: Buffer[] = [];
  let length = 0;
  stream.on('data', (chunk: Buffer) => {
    length += chunk.length;
    heldBytes += chunk.length;
    try {
      if (length > bytesMax) throw new RangeError();
      budget.hold(chunk.length);
      // Joining the chunks copies them.
      budget.take(chunk.length);
      if (length > chunkBytes.max && 2 * heldBytes > inputBytesMax()) throw noRoomForInput(subject);
      chunks.push(chunk);
    } catch (error) {
      stream.destroy(error as Error);
    }
  });
  try {
    await finished(stream.end(bytes), { writable: false });
    return chunks.length === 1 ? chunks[0] : Buffer.concat(chunks, length);
  } catch (error) {
    if (length > bytesMax) return undefined;
    throw error;
  } finally {
    heldBytes -= length;
    stream.destroy();
  }
}
