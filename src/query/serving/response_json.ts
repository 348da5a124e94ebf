/**
 * A query's answer as bytes of JSON: made series by series, so that other work of the worker goes on and a client that has
 * gone away is noticed, and bounded: a result is no larger than the memory that its query may take.
 */
import { ChargedBytes, inSlices, type ReadBudget } from '../../lib/base/index.ts';
import { type QueryResult, resultBlocks } from '../promql/index.ts';

const encoder = new TextEncoder();

/** The `data` of the HTTP API with further fields at its end. Rejects with MemoryLimitError or the signal's reason. */
export async function responseJson(
  result: Pick<QueryResult, 'value'>,
  instant: boolean,
  more: Readonly<Record<string, unknown>>,
  { pace, charge }: ReadBudget,
): Promise<Uint8Array<ArrayBuffer>> {
  const bytes = new ChargedBytes(charge);
  for (const block of resultBlocks(result, instant)) {
    bytes.add(block);
    if (pace.due) await pace.pause();
  }
  let end = '';
  for (const [name, value] of Object.entries(more))
    end += `,${JSON.stringify(name)}:${JSON.stringify(value)}`;
  bytes.add(encoder.encode(`${end}}`));
  return inSlices(bytes.join(), pace);
}
