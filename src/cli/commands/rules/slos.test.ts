import assert from 'node:assert/strict';
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { type TestContext, test } from 'node:test';
import * as fc from 'fast-check';
import {
  ambiguousSlos,
  confinementOf,
  parseNamespaces,
  parseRuleFile,
  type RuleGroupConfig,
  runningSlos,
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

/** Resolves with the output of `test rules`, which must pass. */
async function testRules(
  context: TestContext,
  files: readonly string[],
  tests: readonly object[],
  interval = '5m',
): Promise<string> {
  const directory = mkdtempSync(join(tmpdir(), 'torchring-slo-'));
  context.after(() => rmSync(directory, { recursive: true }));
  for (const [at, text] of files.entries()) writeFileSync(join(directory, `slo${at}.yml`), text);
  const spec = {
    rule_files: ['slo*.yml'],
    evaluation_interval: interval,
    tests: tests.map((one) => ({ ...one, interval: '1m' })),
  };
  writeFileSync(join(directory, 'test.yml'), JSON.stringify(spec));
  const printed: string[] = [];
  const out = (text: string): void => void printed.push(text);
  assert.equal(
    await runCli(['test', 'rules', join(directory, 'test.yml')], { out, error: out }),
    0,
    printed.join(''),
  );
  return printed.join('');
}

const inputs = (series: Record<string, string>) =>
  Object.entries(series).map(([name, values]) => ({ series: name, values }));
const expectation = (expr: string, eval_time: string, samples: Record<string, number>) => ({
  expr,
  eval_time,
  exp_samples: Object.entries(samples).map(([labels, value]) => ({ labels, value })),
});
const budgetLeft = 'round(sum by (env) (slo:period_error_budget_remaining:ratio))';

test('the budget is weighted by events and survives an idle hour, and each burn rate has its alert', async (context) => {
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
  await testRules(context, [file], tests);
});

const inEnvironment = (env: string): string =>
  file
    .replace('slos:', `labels: {env: ${env}}\nslos:`)
    .replaceAll('_total[', `_total{env='${env}'}[`)
    .replace('critical', env);

test('one SLO in two environments has two budgets and its own alerts', async (context) => {
  const input_series = inputs({
    'errors_total{env="prod"}': '0x10',
    'errors_total{env="staging"}': '0+100x10',
    'orders_total{env="prod"}': '0+1000x10',
    'orders_total{env="staging"}': '0+1000x10',
  });
  const promql_expr_test = [
    expectation(budgetLeft, '10m', { '{env="prod"}': 1, '{env="staging"}': -99 }),
    expectation('count by (env, severity) (ALERTS{sloth_severity="page"})', '10m', {
      '{env="staging", severity="staging"}': 1,
    }),
  ];
  await testRules(context, ['prod', 'staging'].map(inEnvironment), [{ input_series, promql_expr_test }]);
  const ambiguous = (...files: string[]): number => ambiguousSlos(runningSlos(files.flatMap(parse))).size;
  assert.deepEqual(
    [inEnvironment('prod'), file, inEnvironment('staging')].map((one) =>
      ambiguous(one, inEnvironment('staging')),
    ),
    [0, 1, 2],
  );
});

test('a join holds at the time of the events, also if a pod is replaced, joins late or changes a label', async (context) => {
  // Pod a fails 5 % for the first half. Pod c fails only before it has the info series.
  const input_series = inputs({
    'errors_total{pod="a"}': '0+50x30 stale',
    'orders_total{pod="a"}': '0+1000x30 stale',
    'app_info{pod="a", v="1"}': '1x12 stale',
    'app_info{pod="a", v="2"}': '_x13 1x16 stale',
    'orders_total{pod="b"}': '_x30 0+1000x30',
    'app_info{pod="b"}': '_x30 1x30',
    'errors_total{pod="c"}': '0+900x10 9000x50',
    'app_info{pod="c"}': '_x40 1x20',
  });
  for (const joined of ['* on (pod) group_left () app_info', 'and on (pod) app_info == 1']) {
    const [errors, total] = ['errors', 'orders'].map(
      (name) => `sum(rate(${name}_total[{{.window}}]) ${joined})`,
    );
    for (const sli of [
      { events: { error_query: `${errors} or vector(0)`, total_query: total } },
      { raw: { error_ratio_query: `1 - (${total} - (${errors} or vector(0))) / ${total}` } },
    ]) {
      const text = file.replace(/sli:.*(?=\n {4}alerting)/s, `sli: ${JSON.stringify(sli)}`);
      await testRules(
        context,
        [text],
        [{ input_series, promql_expr_test: [expectation(budgetLeft, '60m', { '{}': -24 })] }],
      );
    }
  }
  assert.doesNotMatch(JSON.stringify(parse(file.replace('# not 404', 'or 0 * max(up)'))), /_over_time/);
});

test('an info join does not delay the page for an outage, and a past state does not hide it', async (context) => {
  // All orders fail from minute 70. Five minutes earlier, a maintenance ended with a new version.
  const input_series = inputs({
    'errors_total{pod="a"}': '0x70 1000+1000x3',
    'orders_total{pod="a"}': '0+1000x74',
    'app_info{pod="a", v="1"}': '1x64 stale',
    'app_info{pod="a", v="2"}': '_x65 1x9',
    'maintenance{pod="a"}': '_x60 1x4 stale',
  });
  for (const [sum, joined, minute] of [
    ['sum', '', 71],
    ['sum', '* on (pod) group_left (v) app_info', 71],
    ['sum', 'and on (pod) max by (pod) (app_info)', 71],
    ['sum by (v)', '* on (pod) group_left (v) app_info', 71],
    ['sum', 'unless on (pod) maintenance', 73],
  ] as const) {
    const text = file.replace(/sum\((rate.*?\))\)/g, `${sum}($1 ${joined})`);
    const pages = 'count(ALERTS{sloth_severity="page"})';
    const promql_expr_test = [expectation(pages, '70m', {}), expectation(pages, `${minute}m`, { '{}': 1 })];
    // Only the condition over 5m and 1h is meant, but there is too little history to keep that over 6h quiet.
    const fast =
      'count(slo:sli_error:ratio_rate1h > 0.0144 and ignoring (sloth_window) slo:sli_error:ratio_rate5m)';
    promql_expr_test.push(expectation(fast, `${minute}m`, { '{}': 1 }));
    await testRules(context, [text], [{ input_series, promql_expr_test }], '1m');
  }
});

test('a PrometheusServiceLevel and the stored source give the rules of the Sloth file', () => {
  const spec = file
    .replace(/^version.*/, '')
    .replace(/_(q|a)/g, (_, letter) => letter.toUpperCase())
    .replaceAll('\n', '\n  ');
  const object = (namespace: string) =>
    `apiVersion: sloth.slok.dev/v1\nkind: PrometheusServiceLevel\nmetadata: {name: n, namespace: ${namespace}}\nspec:${spec}\n`;
  assert.deepEqual(parse(object('a')), parse(file));
  const documents = parseNamespaces(`${object('a')}---\n${object('b')}`, '', ruleFileChecks([]));
  assert.deepEqual(
    documents.map(({ namespace }) => namespace),
    ['a/n', 'b/n'],
  );
  const full = `${inEnvironment('prod')}      ticket_alert: {disable: true}\n    labels: {a: b}\nperiod: 28d`;
  assert.deepEqual(
    parse(JSON.stringify(parseNamespaces(full, '', ruleFileChecks([]))[0]?.slos?.[0]?.source)),
    parse(full),
  );
});

test('further documents of a rule file get a warning, unless they are empty', async (context) => {
  const rules = '# generated\n---\ngroups: [{name: g, rules: [{record: r, expr: up}]}]\n';
  for (const rest of [rules, '---\n['])
    assert.match(await testRules(context, [rules + rest], []), /several YAML documents/);
  assert.doesNotMatch(await testRules(context, [`${rules}---\n# end\n`], []), /several YAML/);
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

test('every document of an SLO file is read, and a damaged one gives an error or both groups', async () => {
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
  await fc.assert(property, { seed: 1, numRuns: 200 });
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
