/** Reads the rules and the dashboards' queries that the benchmark runs. */
import { readdirSync, readFileSync, statSync } from 'node:fs';
import { join } from 'node:path';
import { parseAllDocuments } from 'yaml';
import * as grafana from '../../../src/server/dashboards/index.ts';
import { clusterName } from './cluster.ts';
import { intervalMs } from './series.ts';

export interface Rule {
  readonly record?: string;
  readonly alert?: string;
  readonly expr: string;
  readonly labels?: Readonly<Record<string, string>>;
}

export interface RuleGroup {
  readonly name: string;
  readonly interval?: string;
  readonly rules: readonly Rule[];
}

export interface Query {
  readonly expr: string;
  /** Undefined for an instant query. */
  readonly stepMs: number | undefined;
}

export const dashboardRangeMs = 3_600_000;

function textsOf(paths: readonly string[], extension: RegExp): string[] {
  const filesIn = (path: string): string[] =>
    readdirSync(path)
      .filter((name) => extension.test(name))
      .sort()
      .map((name) => join(path, name));
  return paths
    .flatMap((path) => (statSync(path).isDirectory() ? filesIn(path) : path))
    .map((file) => readFileSync(file, 'utf8'));
}

/** From rule files and PrometheusRule objects. Each path is a file or a directory. */
export function readRuleGroups(paths: readonly string[]): RuleGroup[] {
  type Holder = { groups?: RuleGroup[]; spec?: Holder } | null;
  const documents = textsOf(paths, /\.ya?ml$/).flatMap((text) =>
    Array.from(parseAllDocuments(text), (document) => document.toJS() as Holder),
  );
  const groups = documents.flatMap((document) => (document?.spec ?? document)?.groups ?? []);
  if (groups.length === 0) throw new Error(`No rule groups in ${paths.join(', ')}`);
  return groups;
}

/** The queries that Grafana sends for the last hour. Variables other than `cluster` and `job` keep their saved values. */
export function readDashboardQueries(paths: readonly string[]): Query[] {
  const period = { startMs: 0, endMs: dashboardRangeMs, scrapeIntervalMs: intervalMs, stepMs: intervalMs };
  const queries = textsOf(paths, /\.json$/).flatMap((text) => {
    const dashboard = grafana.readDashboard(grafana.fieldsOf(JSON.parse(text)));
    const values = new Map(
      dashboard.variables.map(({ name, current: [saved = ''] }) => [
        name,
        grafana.rawValue(saved === grafana.allOption ? '.*' : saved),
      ]),
    );
    values.set('cluster', grafana.rawValue(clusterName)).set('job', grafana.rawValue('node-exporter'));
    return grafana
      .panelsOf(dashboard)
      .flatMap(({ targets }) => targets)
      .map(({ expr, minInterval, isRange }) => {
        const minimum = grafana.interpolate(minInterval, values);
        const filled = grafana.interpolate(expr, grafana.layered(grafana.builtIns(period, minimum), values));
        return {
          // kube-prometheus builds the dashboards of kubernetes-mixin with this selector for cAdvisor.
          expr: filled.replaceAll('job="cadvisor"', 'job="kubelet", metrics_path="/metrics/cadvisor"'),
          stepMs: isRange ? Math.max(intervalMs, grafana.intervalMs(minimum) ?? 0) : undefined,
        };
      });
  });
  if (queries.length === 0) throw new Error(`No dashboard queries in ${paths.join(', ')}`);
  return queries;
}
