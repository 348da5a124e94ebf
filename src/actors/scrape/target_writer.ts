/** Describes a running target to the staleness module. */

import type { ScrapeConfig, ScrapeLoop, Target } from '../../collect/scrape/index.ts';
import {
  heartbeatOf,
  type Staleness,
  selectorOf,
  TargetSelector,
  type TargetWriter,
  type WriterLease,
  writerId,
} from '../../collect/staleness/index.ts';
import type { Labels } from '../../lib/model/index.ts';

interface ScrapedTarget {
  readonly target: Pick<Target, 'publicLabels' | 'intervalMs'>;
  readonly config: ScrapeConfig;
  readonly shard: () => number;
  readonly isLocal: boolean;
  readonly loop: () => ScrapeLoop;
  readonly isUp: () => boolean;
  readonly fetcher: () => string | undefined;
}

export interface TargetLease {
  readonly lease: WriterLease;
  readonly describe: () => TargetWriter;
  /** For the scrape loop. Undefined if all series have the target's labels. */
  readonly onNewSeries: ((labels: Labels) => void) | undefined;
}

/** The labels of its series identify a target as a writer. Its address, job and interval may change. */
export function openTargetWriter(staleness: Staleness, scraped: ScrapedTarget): TargetLease {
  const { config, shard, isLocal, loop, isUp, fetcher } = scraped;
  const { publicLabels, intervalMs } = scraped.target;
  const id = writerId(...publicLabels.flat);
  const canChangeLabels = config.honorLabels || config.metricRelabelConfigs.length > 0;
  const learned = canChangeLabels ? new TargetSelector(publicLabels) : undefined;
  const describe = (): TargetWriter => ({
    kind: 'target',
    id,
    job: config.jobName,
    intervalMs,
    selector: learned?.selector ?? selectorOf(publicLabels),
    heartbeat: heartbeatOf(publicLabels),
    isShared: learned?.isShared === true,
    tracksTimestamps: config.trackTimestampsStaleness,
    fetcher: fetcher(),
  });
  const lease = staleness.open({
    id,
    isLocal,
    get shard() {
      return shard();
    },
    describe,
    isUp,
    exposes: () => {
      const keys = new Set(
        loop()
          .currentSeries()
          .map((labels) => labels.key()),
      );
      return (labels) => keys.has(labels.key());
    },
  });
  return { lease, describe, onNewSeries: learned && ((labels) => learned.add(labels) && lease.changed()) };
}
