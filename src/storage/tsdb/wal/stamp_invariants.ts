/** What must hold for a replica's stamps. If it does not, a sync may skip records that the other replica lacks. */
import { type StampState, stampAt } from './stamp_state.ts';
import { hasStamp } from './stamps.ts';

/** The first invariant that the state violates. A span or a mark may be that of the record after `lastSequence`. */
export function violatedBy(
  { have, spans, checkpoints, marks }: StampState,
  lastSequence: number,
): string | undefined {
  for (const [i, span] of spans.entries()) {
    const next = spans[i + 1]?.sequence ?? lastSequence + 2;
    if (span.sequence >= next) return 'spans ascend within the WAL';
    const through = Math.min(next - 1, lastSequence);
    if (span.kind === 'stamped' && through >= span.sequence && !hasStamp(have, stampAt(span, through)))
      return 'the replica has the stamp of each of its records';
  }
  if (checkpoints.some(({ sequence }, i) => sequence > (checkpoints[i + 1]?.sequence ?? lastSequence)))
    return 'checkpoints ascend within the WAL';
  return marks.some(({ sequence }) => sequence > lastSequence + 1)
    ? 'block marks lie within the WAL'
    : undefined;
}
