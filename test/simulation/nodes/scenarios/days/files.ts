/** A day's configuration, which is the same for Torchring and for Prometheus and Alertmanager. */
import {
  type Day,
  editTimes,
  type Group,
  isWithin,
  type Job,
  type OddFiles,
  type Rule,
  recentMs,
  tenantSeriesMax,
  thresholdAt,
} from './day.ts';

/** The address at which a target, `discovery` or `receivers` listens. */
export type AddressOf = (name: string) => string;

/** Each group records this series. Its timestamps are the evaluations, and its value is the time of the group's last edit. */
export const evaluatedMetric = 'evaluated';
export const discoveryIntervalMs = 5_000;

const duration = (ms: number): string => `${ms}ms`;

/** In the format of both `static_configs` and HTTP discovery. */
export const targetGroups = ({ sources }: Job, timeMs: number, addressOf: AddressOf): object[] =>
  sources
    .filter(({ listed }) => isWithin(timeMs, listed))
    .map(({ instance }) => ({
      targets: [addressOf(instance)],
      labels: { instance, __metrics_path__: `/metrics/${instance}` },
    }));

export function scrapeSections({ jobs }: Day, timeMs: number, addressOf: AddressOf): object {
  const discoveryOf = (job: Job): object => {
    if (job.kind === 'static') return { static_configs: targetGroups(job, timeMs, addressOf) };
    const url = `http://${addressOf('discovery')}/discovery/${job.name}`;
    return { http_sd_configs: [{ url, refresh_interval: duration(discoveryIntervalMs) }] };
  };
  return {
    scrape_configs: jobs
      .filter(({ kind }) => kind !== 'pushed')
      .map((job) => ({
        job_name: job.name,
        scrape_interval: duration(job.intervalMs),
        scrape_timeout: duration(job.timeoutMs),
        ...discoveryOf(job),
      })),
  };
}

function rulesOf(rule: Rule, jobs: readonly Job[], timeMs: number): object[] {
  const tenant = jobs.find(({ name }) => name === rule.job)?.neighbourSeries ? ', tenant="quiet"' : '';
  const [level, threshold] = [`level{job="${rule.job}"${tenant}}`, thresholdAt(rule, timeMs)];
  const expr = {
    down: `up{job="${rule.job}"} == 0`,
    level: `${level} > ${threshold}`,
    recent: `max_over_time(${level}[${duration(recentMs)}]) > ${threshold}`,
    sum: `sum by (job) (${level}) > ${threshold}`,
    recordedSum: `job:level:sum{job="${rule.job}"} > ${threshold}`,
    absent: `absent(${level})`,
  }[rule.kind];
  const alert = {
    alert: rule.name,
    expr,
    for: duration(rule.forMs),
    keep_firing_for: duration(rule.keepFiringForMs),
    annotations: { summary: '{{ $labels.instance }}/{{ $labels.id }}' },
  };
  if (rule.kind !== 'recordedSum') return [alert];
  return [{ record: 'job:level:sum', expr: `sum by (job) (${level})` }, alert];
}

export function ruleFile({ groups, jobs }: Day, timeMs: number): string {
  const groupOf = (group: Group): object => {
    const editedMs = editTimes(group).findLast((editMs) => editMs <= timeMs);
    const rules = group.rules.filter(({ addedMs }) => addedMs <= timeMs);
    return {
      name: group.name,
      interval: duration(group.intervalMs),
      rules: [
        ...rules.flatMap((rule) => rulesOf(rule, jobs, timeMs)),
        { record: evaluatedMetric, expr: `vector(${editedMs})`, labels: { group: group.name } },
      ],
    };
  };
  return JSON.stringify({ groups: groups.map(groupOf) });
}

export function alertmanagerFile({ groups }: Day, addressOf: AddressOf): string {
  const routes = groups
    .flatMap(({ rules }) => rules)
    .map(({ name, route }) => ({
      matchers: [`alertname="${name}"`],
      receiver: route.receiver,
      group_by: [route.isGrouped ? 'alertname' : '...'],
      group_wait: duration(route.groupWaitMs),
      group_interval: duration(route.groupIntervalMs),
      repeat_interval: duration(route.repeatIntervalMs),
    }));
  const receivers = ['steady', 'failing'].map((name) => ({
    name,
    webhook_configs: [{ url: `http://${addressOf('receivers')}/receivers/${name}` }],
  }));
  return JSON.stringify({ route: { receiver: 'steady', routes }, receivers });
}

/** What a node with odd files has in place of the day's. To run any of them would lose or add scrapes and pages. */
export function oddFiles(
  kind: OddFiles['kind'],
  day: Day,
  addressOf: AddressOf,
): { sections: object; rules: string | undefined; alertmanager?: string } {
  if (kind === 'missing') return { sections: {}, rules: undefined };
  if (kind === 'old') return { sections: {}, rules: 'groups: []' };
  const unreleased = {
    name: 'unreleased',
    interval: '1s',
    rules: [{ alert: 'Unreleased', expr: 'vector(1)' }],
  };
  return {
    sections: scrapeSections({ ...day, jobs: day.jobs.slice(1) }, day.durationMs, addressOf),
    rules: JSON.stringify({ groups: [unreleased] }),
    alertmanager: JSON.stringify({ route: { receiver: 'nobody' }, receivers: [{ name: 'nobody' }] }),
  };
}

export function policyFile({ jobs }: Day): string {
  const limits = jobs
    .filter(({ seriesMax }) => seriesMax !== undefined)
    .map(({ name, seriesMax }) => ({ match: `level{job="${name}"}`, max_series: seriesMax }));
  if (!jobs.some(({ neighbourSeries }) => neighbourSeries))
    return JSON.stringify(limits.length === 0 ? {} : { series_limits: limits });
  const ofTenants = { match: 'level{tenant=~".+"}', per: ['tenant'], max_series: tenantSeriesMax };
  return JSON.stringify({ tenants: { label: 'tenant' }, series_limits: [...limits, ofTenants] });
}
