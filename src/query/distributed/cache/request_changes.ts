/** Asks every replica of some series how their past samples have changed. */
import type { Matcher, PastChangeList } from '../../../lib/model/index.ts';
import { FanOut } from '../fan_out.ts';
import { Gaps } from '../missing.ts';
import { decodePastChanges, ExecuteKind, encodePastChangesRequest } from '../payload.ts';
import type { Replicas } from '../replicas.ts';

/** Covers series that match any of the matcher sets. Undefined when a replica did not respond. */
export async function requestPastChanges(
  replicas: Replicas,
  selections: readonly (readonly Matcher[])[],
  deadlineMs: number,
  signal: AbortSignal,
): Promise<readonly PastChangeList[] | undefined> {
  const gaps = new Gaps();
  const payload = (tableVersion: number): Uint8Array =>
    encodePastChangesRequest({ tableVersion, deadlineMs });
  const lists = await new FanOut(replicas, gaps).underOneTable(signal, selections, async (attempt) => {
    const { whole, scattered } = attempt.assignment;
    const { near, far } = attempt.split([...whole, ...scattered]);
    const own = near.flatMap((at) => attempt.open(at)?.pastChanges ?? []);
    const others = await attempt.ask(far, { kind: ExecuteKind.PastChanges, payload }, signal);
    return [...own, ...others.map(decodePastChanges)];
  });
  return gaps.warnings().length === 0 ? lists : undefined;
}
