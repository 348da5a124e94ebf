import assert from 'node:assert/strict';
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { test } from 'node:test';
import fc from 'fast-check';
import {
  confinementOf,
  parseRuleFile,
  type RuleGroupConfig,
  shortRetention,
} from '../../../alerts/rules/index.ts';
import { ConfigError } from '../../../lib/config/index.ts';
import { parseExpr, parseSelector, selectorsOf } from '../../../lib/promql/index.ts';
import { ruleFileChecks } from '../../../node/index.ts';
import { parsePolicy } from '../../../storage/policy/index.ts';
import { runCli } from '../../cli.ts';

const file = `version: prometheus/v1
service: shop
slos:
  - name: orders
    objective: 99.9
    sli:
      events:
        error_query: "sum(rate(errors_total[{{.window}}])) # not 404"
        total_query: sum(rate(orders_total[{{ .window }}]))
    alerting:
      name: Burn
      annotations: {title: t, summary: s}
      page_alert: {labels: {severity: critical}}
`;
const parse = (text: string) =>
  parseRuleFile(text, 'slo.yml', { ...ruleFileChecks([]), charactersMax: 1 << 20 });

test('the budget is weighted by events and survives an idle hour, and each burn rate has its alert', async (context) => {
  const directory = mkdtempSync(join(tmpdir(), 'torchring-slo-'));
  context.after(() => rmSync(directory, { recursive: true }));
  const input = (errors: string, orders: string) => [
    { series: 'errors_total', values: errors },
    { series: 'orders_total', values: orders },
  ];
  // 1,000 quiet orders, an idle hour, then 99,000 with 20 errors. The mean of the ratios would be NaN.
  const budget = {
    input_series: input('0x70 2+2x9', '0+100x10 1000x59 10900+9900x9'),
    promql_expr_test: [
      {
        expr: 'round(sum(slo:period_error_budget_remaining:ratio) * 1e9)',
        eval_time: '80m',
        exp_samples: [{ labels: '{}', value: 0.8e9 }],
      },
    ],
  };
  const burning = (errors: number, ...alerts: object[]) => ({
    input_series: input(`0+${errors}x10`, '0+10000x10'),
    alert_rule_test: [
      {
        eval_time: '10m',
        alertname: 'Burn',
        exp_alerts: alerts.map((labels) => ({
          exp_labels: { sloth_id: 'shop-orders', sloth_service: 'shop', sloth_slo: 'orders', ...labels },
          exp_annotations: { title: 't', summary: 's' },
        })),
      },
    ],
  });
  const [ticket, page] = [{ sloth_severity: 'ticket' }, { sloth_severity: 'page', severity: 'critical' }];
  const tests = [budget, burning(9), burning(11, ticket), burning(59, ticket), burning(61, page, ticket)];
  const spec = {
    rule_files: ['slo.yml'],
    evaluation_interval: '5m',
    tests: tests.map((one) => ({ ...one, interval: '1m' })),
  };
  writeFileSync(join(directory, 'slo.yml'), file);
  writeFileSync(join(directory, 'test.yml'), JSON.stringify(spec));
  const printed: string[] = [];
  const out = (text: string): void => void printed.push(text);
  assert.equal(
    await runCli(['test', 'rules', join(directory, 'test.yml')], { out, error: out }),
    0,
    printed.join(''),
  );
});

test('a mistake in an SLO gets one error, at its line', () => {
  for (const [from, to, line, message] of [
    ['/v1', '/v2', 1, /version: prometheus\/v1/],
    ['shop', 'a"b', 2, /letter or digit/],
    ['slos:', 'period: 3d\nslos:', 3, /at least 7d/],
    ['slos:', 'labels: {sloth_slo: x}\nslos:', 3, /sloth_slo is set by/],
    ['slos:', 'slo_plugins: {chain: [{id: a/b}]}\nslos:', 3, /plugin "a\/b" is not supported/],
    ['      events:', '      plugin: {id: c}\n      events:', 7, /plugin "c" is not supported/],
    ['99.9', '0.999', 5, /percentage/],
    ['{{ .window }}', '5m', 9, /must contain \{\{\.window/],
    ['rate(orders', 'rat(orders', 9, /unknown function/],
    ['name: Burn', 'labels: {}', 11, /alerting.name is required/],
    ['title: t', 'title: "{{ nope }}"', 4, /annotation "title"/],
    [/$/, `---\n${file}`, 18, /"shop-orders" is repeated/],
  ] as const) {
    assert.throws(
      () => parse(file.replace(from, to)),
      (error: ConfigError) => {
        assert.match(error.message, message);
        assert.deepEqual(
          error.problems.map((problem) => problem.line),
          [line],
          error.message,
        );
        return true;
      },
    );
  }
});

test('every document of an SLO file is read, and a damaged one gives an error or both groups', () => {
  const demo = readFileSync(
    new URL('../../../../deploy/compose/rules/shop-slo.yml', import.meta.url),
    'utf8',
  );
  assert.deepEqual(
    parse(`${file}---\n${demo}---\n`).map(({ rules }) => rules.length),
    [10, 7, 9, 7],
  );
  const pieces = fc.constantFrom('', '~', '[]', '{}', '"', ': ', '\n', '.nan', '{{', '#');
  const property = fc.property(fc.nat(file.length), fc.nat(20), pieces, (at, length, piece) => {
    try {
      assert.equal(parse(file.slice(0, at) + piece + file.slice(at + length)).length, 2);
    } catch (error) {
      if (!(error instanceof ConfigError)) throw error;
    }
  });
  fc.assert(property, { seed: 1, numRuns: 200 });
});

test('a retention is named if it cuts off the period of any selector', () => {
  const warning = (days: number, entries = '', selector?: string): string => {
    const selectors = selector === undefined ? undefined : [parseSelector(selector)];
    const group = {
      ...(parse(file)[1] as RuleGroupConfig),
      confinement: confinementOf({ tenantLabel: undefined, selectors }),
    };
    const bySelector = parsePolicy(`retention: [${entries}]`, '').retention ?? [];
    return (
      shortRetention(group, { timeMs: days * 86_400_000, bySelector }, ({ expr }) =>
        selectorsOf(parseExpr(expr)).map(({ matchers }) => matchers),
      ) ?? ''
    );
  };
  assert.match(warning(15), /"shop-orders" needs 30d of .*errors_total.*retention.time is 15d/);
  assert.match(warning(15, '{match: errors_total, time: 1y}'), /orders_total/);
  assert.match(warning(90, '{match: orders_total, time: 9d}'), /policy's retention is 9d/);
  const ofTeam = `{match: '{team="a"}', time: 30d}`;
  assert.match(warning(15, ofTeam), /15d/);
  assert.deepEqual([warning(0), warning(30), warning(15, ofTeam, '{team="a"}')], ['', '', '']);
});
