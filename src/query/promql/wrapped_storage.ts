import type { Storage } from './types.ts';

/** A storage whose selections, and those of all its parts, go through `select`. */
export function wrappedStorage(
  inner: Storage,
  select: (inner: Storage, ...args: Parameters<Storage['select']>) => ReturnType<Storage['select']>,
): Required<Storage> {
  const wrap = (part: Storage): Storage => wrappedStorage(part, select);
  return {
    select: (request, signal) => select(inner, request, signal),
    parts: (plan) => (inner.parts?.(plan) ?? []).map(wrap),
    split: async (plan) => ((await inner.split?.(plan)) ?? []).map(wrap),
  };
}
