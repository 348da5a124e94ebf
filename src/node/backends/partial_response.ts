/** Decides which incomplete results a request gets. */
import type { PartialResponse } from '../../lib/model/index.ts';
import type { QueryOptions } from '../../server/api/index.ts';

/** `isDefault` is --query.partial-response. */
export function partialResponseFor(
  { partialResponse, refusesPartial }: Pick<QueryOptions, 'partialResponse' | 'refusesPartial'>,
  isDefault: boolean,
): PartialResponse {
  return !refusesPartial && (partialResponse ?? (isDefault || 'unlessUnreachable'));
}
