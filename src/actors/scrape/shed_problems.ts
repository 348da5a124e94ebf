/** What the status says of a job whose targets are not scraped in full because of the load. */
import type { Problem } from '../../lib/base/index.ts';
import type { AssignedTargets } from './assigned_targets.ts';
import type { TargetStatus } from './target_actor.ts';

interface Job {
  readonly name: string;
  readonly assigned: Pick<AssignedTargets, 'refused'>;
  readonly running: ReadonlyMap<unknown, { readonly status: TargetStatus }>;
}

export function shedProblems({ name, assigned: { refused }, running }: Job): Problem[] {
  const shed = [...running.values()].filter(({ status }) => status.isShed);
  const problem = (severity: Problem['severity'], count: number, effect: string): Problem[] => {
    const message = `The node is overloaded: ${count} of the targets of job ${JSON.stringify(name)} ${effect}`;
    return count === 0 ? [] : [{ code: 'overloaded', severity, message }];
  };
  return [
    ...problem('error', refused.size, 'cannot be scraped, because there is no memory or time for them'),
    ...problem('warning', shed.length, `lost all or part of the last scrape (${shed[0]?.status.lastError})`),
  ];
}
