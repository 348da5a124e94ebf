/** The texts of /api/v1/status/config and /api/v1/scrape_pools/config, with the values that Prometheus prints. */
import { effectiveValues, formatByteSize, printYaml, type Values } from '../../lib/config/index.ts';
import { formatDuration } from '../../lib/model/index.ts';
import { directoryOf, mainConfig, scrapeEntry } from './config.ts';
import type { JobPlace, PrometheusConfig, StorageConfig } from './config_types.ts';

type Job = PrometheusConfig['scrapeConfigs'][number];

function valuesOf({ file, shownYaml }: Omit<JobPlace, 'index'>): Values {
  return effectiveValues(shownYaml, mainConfig, { file, directory: directoryOf(file) });
}

const jobsOf = (values: Values): Values[] | undefined => values['scrape_configs'] as Values[] | undefined;

/** Adds what the job inherits from `global`. None of the loaded job's own scalar fields is a secret. */
function withInherited(values: Values | undefined, job: Job | undefined): Values {
  return { ...values, ...scrapeEntry.printFields(job ?? {}) };
}

/** `retention` is the one in force, which may come from flags. */
export function statusYaml(
  config: PrometheusConfig,
  file: string,
  retention: StorageConfig['retention'],
): string {
  const { global, runtime, storage, ...sections } = valuesOf({ file, shownYaml: config.shownYaml });
  const { externalLabels } = config.global;
  const tsdb = {
    ...(storage as { tsdb?: Values } | undefined)?.tsdb,
    outofordertimewindow: config.storage.outOfOrderTimeWindowMs,
    retention: {
      time: retention.timeMs > 0 ? formatDuration(retention.timeMs) : undefined,
      size: retention.sizeBytes > 0 ? formatByteSize(retention.sizeBytes) : undefined,
      percentage: retention.percentage || undefined,
    },
  };
  return printYaml({
    // A Thanos sidecar reads the external labels from here, and needs their variables expanded.
    global: {
      ...(global as Values),
      external_labels: Object.keys(externalLabels).length > 0 ? externalLabels : undefined,
    },
    runtime: { ...(runtime as Values), gogc: config.runtimeGogc },
    ...sections,
    scrape_configs: jobsOf(sections)?.map((values, index) =>
      withInherited(values, config.scrapeConfigs[index]),
    ),
    storage: { ...(storage as Values), tsdb },
  });
}

export function jobYaml(job: Job, place: JobPlace): string {
  return printYaml(withInherited(jobsOf(valuesOf(place))?.[place.index], job));
}
