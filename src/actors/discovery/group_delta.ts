/** The difference between two lists of target groups, in pages. Groups are compared by identity. */
import type { GroupMessage, GroupsDelta } from '../worker/messages.ts';

/** A page ends once it has this many targets, so that encoding it does not delay gossip or Raft. */
const pageTargets = 500;

/** The page that describes `next` from position `offset` on, for a receiver that has `base`. */
export function deltaPage(
  base: readonly GroupMessage[],
  next: readonly GroupMessage[],
  offset: number,
): GroupsDelta {
  const positions = new Map<GroupMessage, number>();
  base.forEach((group, position) => void positions.set(group, position));
  const parts: (GroupMessage | { from: number; to: number })[] = [];
  let end = offset;
  let targets = 0;
  for (const group of next.slice(offset)) {
    if (targets >= pageTargets) break;
    end++;
    const position = positions.get(group);
    const last = parts.at(-1);
    if (position === undefined) {
      parts.push(group);
      targets += group.targets.length || 1;
    } else if (last !== undefined && 'to' in last && last.to === position) last.to++;
    else parts.push({ from: position, to: position + 1 });
  }
  return { offset, end, total: next.length, parts };
}

/** Rebuilds lists from pages. Unchanged groups keep their identity. */
export class DeltaReceiver {
  #base: readonly GroupMessage[] = [];
  #partial: GroupMessage[] = [];

  /** Returns the list after its last page. Returns undefined before that, and when pages or the base are missing. */
  receive({ offset, total, parts }: GroupsDelta): readonly GroupMessage[] | undefined {
    if (offset === 0) this.#partial = [];
    if (offset !== this.#partial.length) return undefined;
    for (const part of parts) {
      for (const group of 'to' in part ? this.#base.slice(part.from, part.to) : [part])
        this.#partial.push(group);
    }
    if (this.#partial.length !== total) return undefined;
    this.#base = this.#partial;
    this.#partial = [];
    return this.#base;
  }
}
