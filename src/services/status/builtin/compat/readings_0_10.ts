/** A node of 0.10 has no readings, but it reports its problems. */
import { problemsCall, type Reading, readingsCall } from '../../../../actors/index.ts';
import type { Problem } from '../../../../lib/base/index.ts';
import type { Calls } from '../../../../lib/calls/index.ts';

/**
 * That release does not tell a harmless setting from a mistaken one, nor a paused move for balance from a paused repair.
 * A repair that stays paused fires TorchringReplicasOutOfSync.
 */
const mayBeHarmless = ({ code, message }: Problem): boolean =>
  code === 'setting_without_effect' || (code === 'replicas_refused' && message.endsWith('are paused'));

export async function readingsOfOlderNode(
  calls: Pick<Calls, 'node'>,
  node: string,
  signal: AbortSignal,
): Promise<Reading[]> {
  const problems = await calls.node(node, problemsCall, undefined, {
    signal,
    deadlineMs: readingsCall.deadlineMs,
  });
  return [{ problems: problems.filter((problem) => !mayBeHarmless(problem)), trends: [] }];
}
