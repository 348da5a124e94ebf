/** A query result as one JSON string, for comparisons. */
import { resultBlocks } from '../result_json.ts';
import type { QueryResult } from '../types.ts';

/** `{"resultType":...,"result":...}`. A range query's result is always a matrix. */
export function resultToJson(result: Pick<QueryResult, 'value'>, instant: boolean): string {
  const decoder = new TextDecoder();
  let json = '';
  for (const block of resultBlocks(result, instant)) json += decoder.decode(block, { stream: true });
  return `${json}}`;
}
