/** Preloaded into every thread of a node: shifts `Date.now` by the milliseconds in the file that the import URL names. */
import { readFileSync } from 'node:fs';

const file = new URL(import.meta.url).searchParams.get('file') ?? '';
const realNow = Date.now;
let offsetMs = 0;
let readAgainMs = 0;

Date.now = (): number => {
  const nowMs = realNow();
  if (nowMs >= readAgainMs) {
    readAgainMs = nowMs + 10;
    offsetMs = Number(readFileSync(file, 'utf8'));
  }
  return nowMs + offsetMs;
};
