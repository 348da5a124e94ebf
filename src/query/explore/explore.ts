import type { ResponseMessage } from '../serving/index.ts';
import { findChanges } from './changes/find_changes.ts';
import { explainEmpty } from './empty/explain_empty.ts';
import { type ExploreDeps, Reader } from './reader.ts';
import type { ExploreSpec } from './types.ts';

/** Rejects as a query does. */
export async function explore(spec: ExploreSpec, deps: ExploreDeps): Promise<ResponseMessage> {
  const { task } = spec;
  const reader = new Reader(spec, deps);
  const view = await (task.kind === 'changes' ? findChanges(task, reader) : explainEmpty(task, reader));
  return { data: new TextEncoder().encode(JSON.stringify(view)), warnings: [...reader.warnings], infos: [] };
}
