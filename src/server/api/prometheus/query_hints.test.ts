import assert from 'node:assert/strict';
import { test } from 'node:test';
import { parseExpr } from '../../../lib/promql/index.ts';
import { prometheusServer } from '../testing/fake_backend.ts';

test("a query that fails because it is MetricsQL gets Prometheus' error, and then what to write instead", async () => {
  const fail = async (expr: string): Promise<never> => assert.fail(`${parseExpr(expr).kind} is valid`);
  const { app } = await prometheusServer({ query: fail, queryRange: fail });
  const cases = [
    [
      'keep_last_value(a)',
      /unknown function with name "keep_last_value"\. This is MetricsQL.* uses keep_last_value\(\)\.$/,
    ],
    ['a default 0', /\. This is MetricsQL.*`default` \(use `or`\)\.$/],
    ['rate(a)', /got instant vector\. Only MetricsQL allows a function without a range/],
    ['sum(a', /unclosed left parenthesis$/],
    [`keep_last_value(${'a'.repeat(4_100)})`, /"keep_last_value"$/],
  ] as const;
  for (const path of ['query?', 'query_range?start=0&end=1&step=1&'])
    for (const [expr, error] of cases) {
      const response = await app.inject(`/api/v1/${path}query=${encodeURIComponent(expr)}`);
      assert.equal(response.statusCode, 400);
      assert.match(response.json().error, /^invalid parameter "query": 1:\d+: parse error: /);
      assert.match(response.json().error, error);
    }
});
