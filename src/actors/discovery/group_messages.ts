/** Target groups in the form that is sent between threads and nodes. */

import type { TargetGroup } from '../../collect/discovery/index.ts';
import { atOnce, type Clock, endsStep, inSlices, Pace, type Steps } from '../../lib/base/index.ts';
import { fromFlat } from '../../lib/model/index.ts';
import { withSharedStrings } from '../shared_strings.ts';
import type { GroupMessage } from '../worker/messages.ts';

const messages = new WeakMap<TargetGroup, GroupMessage>();
const targetGroups = new WeakMap<GroupMessage, TargetGroup>();

export const groupMessages = (found: readonly TargetGroup[]): GroupMessage[] =>
  atOnce(messageSteps(found, []));

/** Groups that equal one in `previous` keep its identity, which is what deltas go by. */
export function updatedMessages(
  found: readonly TargetGroup[],
  previous: readonly GroupMessage[] | undefined,
  clock: Clock,
): Promise<GroupMessage[]> {
  return inSlices(messageSteps(found, previous ?? []), new Pace(clock, new AbortController().signal));
}

function* messageSteps(
  found: readonly TargetGroup[],
  previous: readonly GroupMessage[],
): Steps<GroupMessage[]> {
  const bySource = new Map<string, GroupMessage>();
  for (const message of previous) if (endsStep(bySource.set(message.source, message).size)) yield;
  const all: GroupMessage[] = [];
  for (const group of found) {
    let message = messages.get(group);
    if (message === undefined) {
      const fresh = { ...group, targets: group.targets.map(({ flat }) => flat), labels: group.labels.flat };
      const before = bySource.get(group.source);
      message = before !== undefined && sameGroup(fresh, before) ? before : fresh;
      messages.set(group, message);
    }
    if (endsStep(all.push(message))) yield;
  }
  return all;
}

/** For a group that has come from another node. */
export const compactGroup = (group: GroupMessage): GroupMessage => ({
  ...group,
  labels: withSharedStrings(group.labels),
  targets: group.targets.map(withSharedStrings),
});

/** Returns the same object for the same message. */
export function targetGroup(message: GroupMessage): TargetGroup {
  const group = targetGroups.get(message) ?? {
    ...message,
    targets: message.targets.map(fromFlat),
    labels: fromFlat(message.labels),
  };
  targetGroups.set(message, group);
  messages.set(group, message);
  return group;
}

const sameTexts = (a: readonly string[], b: readonly string[]): boolean =>
  a.length === b.length && a.every((text, i) => text === b[i]);

export const sameGroups = (a: readonly GroupMessage[], b: readonly GroupMessage[]): boolean =>
  a.length === b.length && a.every((group, i) => group === b[i] || sameGroup(group, b[i]));

export function sameGroup(a: GroupMessage, b: GroupMessage | undefined): boolean {
  return (
    b !== undefined &&
    a.source === b.source &&
    a.isLocal === b.isLocal &&
    a.isUnread === b.isUnread &&
    sameTexts(a.labels, b.labels) &&
    a.targets.length === b.targets.length &&
    a.targets.every((target, i) => sameTexts(target, b.targets[i] ?? []))
  );
}
