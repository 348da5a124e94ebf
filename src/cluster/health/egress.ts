/** Weighs the nodes that fail to reach destinations outside the cluster which their peers reach. Pure. */
import type { Dated, Finding } from './diagnosis.ts';
import type { HealthReport } from './evidence.ts';

export const isEgress = ({ symptom }: Finding): boolean => symptom === 'egress';

export function egressFinding({
  node,
  unreached = [],
  atMs,
}: Dated<HealthReport>): Dated<Finding> | undefined {
  if (unreached.length === 0) return undefined;
  return { node, symptom: 'egress', peers: [], waitMs: 0, usualMs: 0, unreached, atMs };
}

/** Whether a demotion would gain nothing, or lose destinations that only sick nodes reach. `sick` includes the node. */
export function isDivided({ node, unreached = [] }: Finding, sick: readonly Finding[]): boolean {
  const areSick = (ids: readonly string[]): boolean => ids.every((id) => sick.some((one) => one.node === id));
  const missed = sick.filter(isEgress).flatMap((one) => one.unreached ?? []);
  return (
    unreached.every(({ reachedBy }) => areSick(reachedBy)) ||
    missed.some(({ reachedBy }) => reachedBy.includes(node) && areSick(reachedBy))
  );
}
