/** The verdict as metrics. Their maximum over all nodes is the verdict of `cluster status`. */

import { Gauge, type Registry } from '../../lib/base/index.ts';
import type { Verdict } from '../../server/api/index.ts';
import { isHealthCode } from './health_problems.ts';

const levels = { ok: 0, warning: 1, error: 2 } as const;

export function registerStatusMetrics(registry: Registry, derive: () => Promise<Verdict>): void {
  // The gauges of one scrape are collected together, and share one verdict.
  let pending: Promise<Verdict> | undefined;
  const verdict = (): Promise<Verdict> => {
    pending ??= derive().finally(() => {
      pending = undefined;
    });
    return pending;
  };
  const gauge = (
    name: string,
    help: string,
    labelNames: string[],
    set: (gauge: Gauge, verdict: Verdict) => void,
  ): void => {
    new Gauge({
      name,
      help,
      labelNames,
      registers: [registry],
      async collect() {
        const current = await verdict();
        this.reset();
        set(this, current);
      },
    });
  };
  gauge(
    'torchring_status',
    'The worst problem of the cluster or of this node: 0 for none, 1 for a warning, 2 for an error.',
    [],
    (status, { state }) => status.set(levels[state]),
  );
  gauge(
    'torchring_cluster_problem',
    'A constant 1 for each problem of the cluster as a whole, as this node sees it.',
    ['code', 'severity', 'member'],
    (series, { problems }) => {
      for (const { code, severity, scope, nodes } of problems)
        if (scope === 'cluster') series.set({ code, severity, member: nodes[0] ?? '' }, 1);
    },
  );
  gauge(
    'torchring_slow_node_info',
    'A constant 1 with the evidence for each node that the leader has found slow.',
    ['member', 'evidence', 'remedy'],
    (series, { problems }) => {
      for (const { code, nodes, reason, remedy } of problems)
        if (isHealthCode(code)) series.set({ member: nodes[0] ?? '', evidence: reason, remedy }, 1);
    },
  );
  gauge(
    'torchring_problem_info',
    'A constant 1 with the title and remedy of each current problem.',
    ['code', 'title', 'remedy'],
    (series, { problems }) => {
      for (const { code, title, remedy } of problems) series.set({ code, title, remedy }, 1);
    },
  );
}
