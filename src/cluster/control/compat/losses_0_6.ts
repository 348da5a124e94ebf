/** Release 0.6.0 lacks `recordLoss`. The gaps go first, because afterwards nothing shows which shards the node had. */
import type { ControlCommand } from '../commands.ts';

export function lossFor06({
  change,
  gaps,
}: Extract<ControlCommand, { kind: 'recordLoss' }>): ControlCommand[] {
  return gaps.length === 0 ? [change] : [{ kind: 'updateEntries', updates: gaps }, change];
}
