/** Finds the name or value that a misspelt one stands for. */
import type { Steps } from './steps.ts';

const lengthMax = 200;

/** The number of characters to insert, delete, replace or swap. */
function editDistance(a: string, b: string): number {
  let older: number[] = [];
  let previous = Array.from({ length: b.length + 1 }, (_, j) => j);
  for (let i = 1; i <= a.length; i++) {
    const row = [i];
    for (let j = 1; j <= b.length; j++) {
      const isSwap = i > 1 && j > 1 && a[i - 1] === b[j - 2] && a[i - 2] === b[j - 1];
      row[j] = Math.min(
        (previous[j] as number) + 1,
        (row[j - 1] as number) + 1,
        (previous[j - 1] as number) + Number(a[i - 1] !== b[j - 1]),
        isSwap ? (older[j - 2] as number) + 1 : Number.POSITIVE_INFINITY,
      );
    }
    [older, previous] = [previous, row];
  }
  return previous[b.length] as number;
}

const digitsOf = (text: string): string => text.replace(/\D/g, '');

/** Whether the candidate is the text with a suffix, such as `_total` or a port. */
export const extendsText = (candidate: string, text: string): boolean =>
  candidate.startsWith(text) && /^[_:.-]/.test(candidate.slice(text.length));

/** Undefined if none is close. A missing suffix counts as less than two mistakes. Another number is not a misspelling: 200 is not 500. */
export function* nearest(text: string, candidates: readonly string[]): Steps<string | undefined> {
  if (text === '' || text.length > lengthMax) return undefined;
  const wanted = text.toLowerCase();
  let best: string | undefined;
  let limit = Math.max(1, Math.floor(text.length / 4)) + 0.9;
  for (const candidate of candidates) {
    const known = candidate.toLowerCase();
    const isPrefix = extendsText(known, wanted);
    if (candidate === text || (!isPrefix && Math.abs(known.length - wanted.length) >= limit)) continue;
    if (!isPrefix && /\d/.test(wanted) && digitsOf(known) !== digitsOf(wanted)) continue;
    const distance = isPrefix ? 1.5 + Math.min(0.3, known.length / 1000) : editDistance(wanted, known);
    if (distance < limit) [best, limit] = [candidate, distance];
    yield;
  }
  return best;
}
