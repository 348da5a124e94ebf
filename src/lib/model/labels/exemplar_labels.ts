/** What an exemplar's own labels may be (OpenMetrics 1.0, section Exemplars; Prometheus holds to it for every source). */
import { DuplicateLabelError, Labels } from './labels.ts';

/** The maximum length of all names and values together, in Unicode characters. */
const exemplarCharactersMax = 128;

/** The labels given as name, value, name, value...; undefined when they are too long, or when a name comes twice. */
export function exemplarLabels(pairs: readonly string[]): Labels | undefined {
  if (isExemplarTooLong(pairs)) return undefined;
  // Most exemplars have only a trace ID.
  if (pairs.length === 2 && pairs[1] !== '') return Labels.fromSortedFlat(pairs.slice());
  const list: [string, string][] = [];
  for (let i = 0; i < pairs.length; i += 2) list.push([pairs[i] as string, pairs[i + 1] as string]);
  try {
    return Labels.fromPairs(list);
  } catch (error) {
    if (error instanceof DuplicateLabelError) return undefined;
    throw error;
  }
}

/** Whether these names and values exceed the limit. A character takes one or two UTF-16 units. */
export function isExemplarTooLong(texts: readonly string[]): boolean {
  let units = 0;
  for (const text of texts) units += text.length;
  if (units <= exemplarCharactersMax) return false;
  return (
    units > exemplarCharactersMax * 2 || texts.flatMap((text) => [...text]).length > exemplarCharactersMax
  );
}
