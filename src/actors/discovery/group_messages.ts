/** Target groups in the form that is sent between threads and nodes. */
import type { TargetGroup } from '../../collect/discovery/index.ts';
import { fromFlat } from '../../lib/model/index.ts';
import { withSharedStrings } from '../shared_strings.ts';
import type { GroupMessage } from '../worker/messages.ts';

const messages = new WeakMap<TargetGroup, GroupMessage>();
const targetGroups = new WeakMap<GroupMessage, TargetGroup>();

/** Groups that equal one in `previous` keep its identity, which is what deltas go by. */
export function groupMessages(
  found: readonly TargetGroup[],
  previous: readonly GroupMessage[] = [],
): GroupMessage[] {
  let bySource: Map<string, GroupMessage> | undefined;
  return found.map((group) => {
    const known = messages.get(group);
    if (known !== undefined) return known;
    bySource ??= new Map(previous.map((message) => [message.source, message]));
    const fresh = { ...group, targets: group.targets.map(({ flat }) => flat), labels: group.labels.flat };
    const before = bySource.get(group.source);
    const message = before !== undefined && sameGroup(fresh, before) ? before : fresh;
    messages.set(group, message);
    return message;
  });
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
