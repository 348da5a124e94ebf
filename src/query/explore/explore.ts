import { type LocalCall, localCall } from '../../lib/calls/index.ts';
import { handleRead, type ReadParts, type ResponseMessage } from '../serving/index.ts';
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

export const exploreCall: LocalCall<ExploreSpec, ResponseMessage> = localCall('explore');

export function handleExploreCall(parts: ReadParts): void {
  handleRead(parts, exploreCall, (spec, signal) => explore(spec, { ...parts, signal }));
}
