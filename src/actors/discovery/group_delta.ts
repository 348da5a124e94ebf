/** The difference between two lists of target groups, in pages. Groups are compared by identity. */

import type { GroupMessage, GroupsDelta } from '../worker/messages.ts';
import { compactGroup } from './group_messages.ts';

/** A page ends once it has this many targets, so that encoding it does not delay gossip or Raft. */
const pageTargets = 500;

/** Only the latest base stays indexed: all pages of an update have the same one. */
let indexes = new WeakMap<readonly GroupMessage[], ReadonlyMap<GroupMessage, number>>();

function positionsOf(list: readonly GroupMessage[]): ReadonlyMap<GroupMessage, number> {
  const positions = indexes.get(list) ?? new Map(list.map((group, position) => [group, position]));
  if (list.length > 0) indexes = new WeakMap([[list, positions]]);
  return positions;
}

/** The page that describes `next` from position `offset` on, for a receiver that has `base`. */
export function deltaPage(
  base: readonly GroupMessage[],
  next: readonly GroupMessage[],
  offset: number,
): GroupsDelta {
  const positions = positionsOf(base);
  const parts: (GroupMessage | { from: number; to: number })[] = [];
  let end = offset;
  let targets = 0;
  while (end < next.length && targets < pageTargets) {
    const group = next[end++] as GroupMessage;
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
      for (const group of 'to' in part ? this.#base.slice(part.from, part.to) : [compactGroup(part)])
        this.#partial.push(group);
    }
    if (this.#partial.length !== total) return undefined;
    this.#base = this.#partial;
    this.#partial = [];
    return this.#base;
  }
}
