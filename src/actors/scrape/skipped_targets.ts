/** Tells the rules which targets lack samples through no fault of their own, so that their alerts do not resolve. */

import type { SkippedTargets } from '../../alerts/rules/index.ts';
import { jobsOf, type TargetWriter } from '../../collect/staleness/index.ts';
import { type WorkerCall, workerCall } from '../../lib/calls/index.ts';
import type { RelabelConfig } from '../../lib/config/index.ts';
import { fromFlat } from '../../lib/model/index.ts';
import type { AssignedTargets } from './assigned_targets.ts';
import type { TargetStatus } from './target_actor.ts';

/** The deadline is short, because an alert that is about to resolve waits for it. */
export const skippedTargetsCall: WorkerCall<void, SkippedTargets> = workerCall('skippedTargets', {
  deadlineMs: 1_000,
});

/** If a job has more skipped targets than this, one entry stands for the whole job, which keeps the response small. */
const listedMax = 100;
/** The series of a target may have had their last sample this long before the first skip, as after a failover. */
const earlierMs = 10 * 60_000;

interface Job {
  readonly assigned: AssignedTargets;
  readonly running: ReadonlyMap<
    unknown,
    { readonly status: TargetStatus; readonly writers: () => TargetWriter[] }
  >;
}

export function skippedTargets({ assigned, running }: Job, nowMs: number): SkippedTargets[] {
  const all: SkippedTargets[] = [];
  for (const { status, writers } of running.values()) {
    if (status.missing === undefined) continue;
    const { sinceMs, completeMs } = status.missing;
    for (const writer of writers()) {
      const instance = writer.isShared ? undefined : fromFlat(writer.heartbeat).get('instance');
      all.push({
        jobs: jobsOf(writer),
        instance,
        fromMs: sinceMs - writer.intervalMs - earlierMs,
        completeMs,
      });
    }
  }
  return [...(all.length > listedMax ? [merged(all)] : all), ...unstarted(assigned, nowMs)];
}

function merged(all: readonly SkippedTargets[]): SkippedTargets {
  const isKnown = all.every(({ jobs }) => jobs !== undefined);
  return {
    jobs: isKnown ? [...new Set(all.flatMap(({ jobs = [] }) => jobs))] : undefined,
    fromMs: all.reduce((min, { fromMs }) => Math.min(min, fromMs), Number.POSITIVE_INFINITY),
    completeMs: all.reduce((max, { completeMs }) => Math.max(max, completeMs), 0),
  };
}

/** Another node may have scraped the targets that wait for room. They are not relabeled yet, so their labels are unknown. */
function unstarted(assigned: AssignedTargets, nowMs: number): SkippedTargets[] {
  const { refusedSinceMs, pool } = assigned;
  if (refusedSinceMs === undefined) return [];
  const { jobName, scrapeIntervalMs } = pool.config;
  return [
    {
      jobs: maySetJob(assigned) ? undefined : [jobName],
      fromMs: refusedSinceMs - earlierMs,
      completeMs: nowMs - scrapeIntervalMs,
    },
  ];
}

/** Whether the series of the waiting targets may have a `job` other than the name of their scrape config. */
function maySetJob({ refused, pool }: AssignedTargets): boolean {
  const { honorLabels, relabelConfigs, metricRelabelConfigs } = pool.config;
  if (honorLabels || metricRelabelConfigs.some(mayWriteJob)) return true;
  const writing = relabelConfigs.filter(mayWriteJob);
  if (writing.some(({ action, replacement }) => action !== 'labelmap' || replacement === 'job')) return true;
  // Most Kubernetes jobs have a labelmap, and an unknown job delays the alerts of all jobs. It therefore counts only
  // together with a label such as `__meta_kubernetes_pod_label_job`.
  const givesJob = (text: string): boolean => text === 'job' || (writing.length > 0 && text.endsWith('_job'));
  return [...refused.values()].some(({ labels }) => labels.some(givesJob));
}

/** The name that a rule writes may refer to groups of its regex, which can have any text. */
function mayWriteJob({ action, replacement, targetLabel }: RelabelConfig): boolean {
  const literals = (action === 'labelmap' ? replacement : targetLabel).split(/\$\w+|\$\{\w+\}/);
  return literals.length === 1 ? literals[0] === 'job' : literals.every((text) => 'job'.includes(text));
}
