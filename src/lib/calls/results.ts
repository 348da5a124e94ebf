/** Results travel as chunks of JSON lists. A control thread relays them unread, and no thread blocks on a long list. */
import { type Clock, nextTurn, type Steps } from '../base/index.ts';

const chunkLength = 1 << 16;
const encoder = new TextEncoder();
const decoder = new TextDecoder();

export const toJson = (value: unknown): Uint8Array => encoder.encode(JSON.stringify(value));
export const fromJson = <T>(bytes: Uint8Array | undefined): T => JSON.parse(decoder.decode(bytes));

export function* encodeResults(results: Iterable<unknown>): Steps<Uint8Array[]> {
  const chunks: Uint8Array[] = [];
  let text = '';
  for (const result of results) {
    text += (text && ',') + JSON.stringify(result);
    if (text.length < chunkLength) continue;
    chunks.push(encoder.encode(`[${text}]`));
    text = '';
    yield;
  }
  return [...chunks, encoder.encode(`[${text}]`)];
}

export async function decodeResults(chunks: readonly Uint8Array[], clock: Clock): Promise<unknown[]> {
  const lists: unknown[][] = [];
  for (const chunk of chunks) {
    if (chunk.length >= chunkLength) await nextTurn(clock);
    lists.push(fromJson(chunk));
  }
  return lists.flat();
}
