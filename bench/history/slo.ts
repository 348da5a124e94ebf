/**
 * The error ratios of one SLO over 9,000 counters, a fifth of which count errors, with a sample every five minutes. Both
 * programs evaluate the same expressions once a minute. The node's mean covers 32 minutes, in which it rebuilds each cached
 * window twice; Prometheus caches nothing, so three evaluations suffice. The variables of `year.ts` apply.
 */
import assert from 'node:assert/strict';
import { existsSync } from 'node:fs';
import { resolve } from 'node:path';
import { parseRuleFile, sloWindowOf } from '../../src/alerts/rules/index.ts';
import { peersDirectory } from '../../src/lib/base/testing/peer.ts';
import { ruleFileChecks } from '../../src/node/index.ts';
import type { QueryResponse } from '../../test/harness/api.ts';
import type { Figure } from '../figure.ts';
import { whileRunning } from '../peers/alone.ts';
import { cpuMsOf } from '../peers/loaded.ts';
import { victoriaMetrics } from '../peers/peer.ts';
import type { PeerProcess } from '../peers/process.ts';
import { isChosen } from '../peers/side_by_side.ts';
import { type Loaded, withHistory } from './support/loading.ts';
import { programs, torchring, untilIdle } from './support/programs.ts';

const file = `version: prometheus/v1
service: hosts
slos:
  - name: availability
    objective: 75
    sli:
      events:
        error_query: sum(rate(requests_total{path="/0"}[{{.window}}]))
        total_query: sum(rate(requests_total[{{.window}}]))
    alerting: {name: Errors}`;

const ratios = parseRuleFile(file, 'slo.yml', ruleFileChecks([])).flatMap(({ rules }) =>
  rules.filter(sloWindowOf),
);

/** The CPU time of all windows, and the time and result of the last one, which is the period. */
async function evaluate({ url, pid }: PeerProcess, timeMs: number) {
  const outcome = { allMs: 0, periodMs: 0, ratio: Number.NaN };
  for (const { expr } of ratios) {
    const beforeMs = cpuMsOf(pid);
    const response = await fetch(
      `${url}/api/v1/query?${new URLSearchParams({ query: expr, time: `${timeMs / 1000}` })}`,
    );
    const { data, error } = (await response.json()) as QueryResponse;
    assert.ok(response.ok, error);
    outcome.periodMs = cpuMsOf(pid) - beforeMs;
    outcome.allMs += outcome.periodMs;
    outcome.ratio = Number(data.result[0]?.value[1]);
  }
  return outcome;
}

export default function slo(): AsyncGenerator<Figure> {
  const chosen = programs.filter(
    ({ peer }) =>
      peer !== victoriaMetrics && isChosen(peer.name) && existsSync(resolve(peersDirectory, peer.program)),
  );
  let expected: number | undefined;
  async function* measure({ program, history, start }: Loaded): AsyncGenerator<Figure> {
    const minutes = program === torchring ? 32 : 3;
    // Off the samples' timestamps, since Prometheus 2 includes the start of a range.
    const timeOf = (minute: number): number => history.endMs - 1_000 - (minutes - minute) * 60_000;
    const rows = await whileRunning(start, async (running) => {
      await untilIdle(running);
      const first = await evaluate(running, timeOf(0));
      const later: (typeof first)[] = [];
      for (let minute = 1; minute <= minutes; minute++) later.push(await evaluate(running, timeOf(minute)));
      const { ratio } = later.at(-1) ?? first;
      expected ??= ratio;
      assert.ok(Math.abs(ratio - expected) < 1e-9, `the ratios differ: ${expected} and ${ratio}`);
      const mean = (key: keyof typeof first): number =>
        later.reduce((sum, one) => sum + one[key], 0) / minutes;
      return {
        '30 days, first evaluation': first.periodMs,
        '30 days, mean of later ones': mean('periodMs'),
        'all eight windows, mean': mean('allMs'),
      };
    });
    for (const [what, value] of Object.entries(rows))
      yield { figure: `${program.peer.name}: ${what}`, value: Math.round(value), unit: 'CPU ms' };
  }
  return withHistory(chosen, measure, { series: 9_000, days: 31, hasPods: false });
}
