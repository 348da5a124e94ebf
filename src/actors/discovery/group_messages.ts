/** Target groups as they cross threads and nodes, and whether there is news in them. */
import type { TargetGroup } from '../../discovery/index.ts';
import type { GroupMessage } from '../worker/messages.ts';

export function groupMessage({ source, targets, labels }: TargetGroup): GroupMessage {
  return { source, targets: targets.map((target) => target.flat), labels: labels.flat };
}

const sameTexts = (a: readonly string[], b: readonly string[]): boolean =>
  a.length === b.length && a.every((text, i) => text === b[i]);

export const sameGroups = (a: readonly GroupMessage[], b: readonly GroupMessage[]): boolean =>
  a.length === b.length && a.every((group, i) => sameGroup(group, b[i]));

function sameGroup(a: GroupMessage, b: GroupMessage | undefined): boolean {
  return (
    b !== undefined &&
    a.source === b.source &&
    sameTexts(a.labels, b.labels) &&
    a.targets.length === b.targets.length &&
    a.targets.every((target, i) => sameTexts(target, b.targets[i] ?? []))
  );
}
