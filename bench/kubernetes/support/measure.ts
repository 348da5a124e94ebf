/** Measures a program that scrapes the cluster and evaluates its rules. */
import { setTimeout as sleep } from 'node:timers/promises';
import type { PeerProcess } from '../../peers/process.ts';
import { cpuSecondsOf, type Scenario } from './data.ts';
import { instant, sendAll } from './queries.ts';
import { intervalMs } from './series.ts';

/** The first scrapes and evaluations fill caches. */
const warmUpMs = 3 * intervalMs;
const dashboardLoads = 2;

export interface Measurement {
  readonly cpuSecondsPerMinute: number;
  readonly ruleRoundSeconds: number;
  readonly dashboardSeconds: readonly number[];
  readonly dashboardCpuSeconds: readonly number[];
  /** Anonymous resident memory, over all processes. The peak includes the dashboards; the mean does not. */
  readonly peakMegabytes: number;
  readonly meanMegabytes: number;
  /** These show that the program did all of its work. */
  readonly scrapesPerTarget: number;
  readonly scrapedSeries: number;
  readonly recordedSeries: number;
  readonly failedRules: readonly string[];
  /** For finding the slow ones. The queries are those of the last load. */
  readonly groupSeconds: Readonly<Record<string, number>>;
  readonly queryMs: readonly number[];
}

interface GroupStatus {
  readonly name: string;
  readonly rules: readonly {
    readonly name: string;
    readonly evaluationTime: number;
    readonly lastError?: string;
  }[];
  /** vmalert has this only for each rule. */
  readonly evaluationTime?: number;
}

const sum = (values: readonly number[]): number => values.reduce((a, b) => a + b, 0);
export const mean = (values: readonly number[]): number => sum(values) / Math.max(1, values.length);

export async function groupsOf({ url }: PeerProcess): Promise<GroupStatus[]> {
  const response = await fetch(`${url}/api/v1/rules?exclude_alerts=true`);
  return ((await response.json()) as { data: { groups: GroupStatus[] } }).data.groups;
}

export function meanGroupSeconds(statuses: readonly GroupStatus[]): Record<string, number> {
  const seconds = ({ evaluationTime, rules }: GroupStatus): number =>
    evaluationTime ?? sum(rules.map((rule) => rule.evaluationTime));
  const evaluated = statuses.filter((status) => seconds(status) > 0);
  return Object.fromEntries(
    Array.from(
      Map.groupBy(evaluated, ({ name }) => name),
      ([name, own]) => [name, mean(own.map(seconds))],
    ),
  );
}

export async function measure(
  processes: readonly PeerProcess[],
  { groups, dashboards }: Scenario,
  measuredMs: number,
): Promise<Measurement> {
  const { url } = processes[0] as PeerProcess;
  await sleep(Math.min(warmUpMs, 1.5 * measuredMs));
  const megabytes: number[] = [];
  const sampler = setInterval(
    () => megabytes.push(sum(processes.map((one) => one.usage().anonymousBytes)) / 1e6),
    250,
  );
  try {
    const [startMs, startCpu] = [Date.now(), cpuSecondsOf(processes)];
    const statuses: GroupStatus[] = [];
    for (let elapsedMs = intervalMs; elapsedMs <= measuredMs; elapsedMs += intervalMs) {
      await sleep(Math.max(0, startMs + elapsedMs - Date.now()));
      statuses.push(...(await groupsOf(processes.at(-1) as PeerProcess)));
    }
    const cpuSecondsPerMinute = ((cpuSecondsOf(processes) - startCpu) * 60_000) / (Date.now() - startMs);
    const meanMegabytes = mean(megabytes);
    const loads = [];
    while (loads.length < dashboardLoads) {
      const [beganMs, beganCpu] = [Date.now(), cpuSecondsOf(processes)];
      const responses = await sendAll(url, dashboards, beganMs);
      loads.push({
        responses,
        seconds: (Date.now() - beganMs) / 1000,
        cpu: cpuSecondsOf(processes) - beganCpu,
      });
    }
    const groupSeconds = meanGroupSeconds(statuses);
    const number = async (expr: string): Promise<number> =>
      Number((await instant(url, expr, startMs + measuredMs))[0]?.value?.[1] ?? 0);
    const recorded = groups.flatMap(({ rules }) => rules.flatMap(({ record }) => record ?? []));
    const window = `[${measuredMs / 1000}s]`;
    const failures = statuses.flatMap(({ rules }) => rules).filter(({ lastError }) => lastError);
    return {
      cpuSecondsPerMinute,
      ruleRoundSeconds: sum(Object.values(groupSeconds)),
      dashboardSeconds: loads.map(({ seconds }) => seconds),
      dashboardCpuSeconds: loads.map(({ cpu }) => cpu),
      peakMegabytes: Math.max(...megabytes),
      meanMegabytes,
      scrapesPerTarget: await number(`avg(sum_over_time(up${window}))`),
      scrapedSeries: await number(`sum(min_over_time(scrape_samples_scraped${window}))`),
      // vmalert dates its results back by up to two intervals.
      recordedSeries: await number(
        `count(last_over_time({__name__=~"${recorded.join('|')}"}[${(measuredMs + 2 * intervalMs) / 1000}s]))`,
      ),
      failedRules: [...new Set(failures.map(({ name, lastError }) => `${name}: ${lastError}`))],
      groupSeconds,
      queryMs: loads.at(-1)?.responses.map(({ ms }) => Math.round(ms)) ?? [],
    };
  } finally {
    clearInterval(sampler);
  }
}
