/** The data of /api/v1/targets/relabel_steps and /api/v1/scrape_pools/config. */
import { Relabeler } from '../../collect/scrape/settings.ts';
import { CodedError } from '../../lib/base/index.ts';
import type { RelabelConfig } from '../../lib/config/index.ts';
import { type Labels, quoteGo } from '../../lib/model/index.ts';
import type { JobPlace, PrometheusConfig } from '../config/config_types.ts';
import { jobYaml } from '../config/status_yaml.ts';

function findPool(
  config: PrometheusConfig,
  name: string,
): { job: PrometheusConfig['scrapeConfigs'][number]; place: JobPlace } {
  const job = config.scrapeConfigs.find(({ jobName }) => jobName === name);
  const place = config.jobPlaces.get(name);
  if (job !== undefined && place !== undefined) return { job, place };
  throw new CodedError('bad_data', `error retrieving scrape config: scrape pool ${quoteGo(name)} not found`);
}

function ruleView({
  sourceLabels,
  separator,
  regex,
  modulus,
  targetLabel,
  replacement,
  action,
}: RelabelConfig): object {
  return {
    ...(sourceLabels.length > 0 && { source_labels: sourceLabels }),
    separator,
    regex,
    ...(modulus > 0 && { modulus }),
    ...(targetLabel !== '' && { target_label: targetLabel }),
    replacement,
    action,
  };
}

/** The labels after each rule. From the rule that drops the target on, steps have no labels. */
export function relabelSteps(
  config: PrometheusConfig,
  pool: string,
  discovered: Labels,
): { rule: object; output: object; keep: boolean }[] {
  const { job } = findPool(config, pool);
  let labels: Labels | undefined = discovered;
  return job.relabelConfigs.map((rule) => {
    labels &&= new Relabeler([rule], job.metricNameValidationScheme).relabel(labels);
    return { rule: ruleView(rule), output: labels?.toRecord() ?? {}, keep: labels !== undefined };
  });
}

export function scrapePoolYaml(config: PrometheusConfig, pool: string): string {
  const { job, place } = findPool(config, pool);
  return jobYaml(job, place);
}
