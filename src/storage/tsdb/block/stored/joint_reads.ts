/**
 * A query over many small blocks reads a few keys of each, and a call into the engine costs more than those keys do. Reads
 * that are requested in the same turn of the event loop therefore become one call.
 */
import type { StoreEngine } from '../../engine.ts';

type Values = readonly (Uint8Array | undefined)[];

interface Read {
  readonly keys: readonly Uint8Array[];
  readonly resolve: (values: Values | Promise<Values>) => void;
}

/** Further keys go into another call, which another thread of the engine can serve. */
const keysMax = 96;

const waiting = new WeakMap<StoreEngine, { readonly reads: Read[]; keys: number }>();

/** As `engine.getMany`. */
export function readJointly(engine: StoreEngine, keys: readonly Uint8Array[]): Promise<Values> {
  return new Promise((resolve) => {
    const open = waiting.get(engine);
    if (open !== undefined && open.keys + keys.length <= keysMax) {
      open.reads.push({ keys, resolve });
      open.keys += keys.length;
      return;
    }
    const batch = { reads: [{ keys, resolve }], keys: keys.length };
    waiting.set(engine, batch);
    queueMicrotask(() => {
      if (waiting.get(engine) === batch) waiting.delete(engine);
      void run(engine, batch.reads);
    });
  });
}

async function run(engine: StoreEngine, reads: readonly Read[]): Promise<void> {
  const values = reads.length > 1 ? await tryAll(engine, reads) : undefined;
  let at = 0;
  for (const { keys, resolve } of reads) {
    // After a failure each read is repeated alone, so that only the damaged block gets the error.
    resolve(values?.slice(at, at + keys.length) ?? alone(engine, keys));
    at += keys.length;
  }
}

async function tryAll(engine: StoreEngine, reads: readonly Read[]): Promise<Values | undefined> {
  try {
    return await engine.getMany(reads.flatMap(({ keys }) => keys));
  } catch {
    return undefined;
  }
}

async function alone(engine: StoreEngine, keys: readonly Uint8Array[]): Promise<Values> {
  return engine.getMany(keys);
}
