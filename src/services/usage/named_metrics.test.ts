import assert from 'node:assert/strict';
import { test } from 'node:test';
import * as fc from 'fast-check';
import { parseExpr, selectorsOf } from '../../lib/promql/index.ts';
import { dashboardQueries, metricsOfQueries, namedMetrics } from './named_metrics.ts';

test('names and patterns are found, and labels, functions, strings and comments are not', () => {
  const cases = {
    'sum by (job) (rate(a:b{c="d}", e=~"f"}[5m:1m] offset 1h)) / on (g) group_left (h) i # j': 'a:b i',
    'label_replace({"a.b", c="d"}, "e", "$1", "f", "g") or {__name__="h"}': 'a.b h',
    '{__name__=~"node_\\\\w+"} unless {__name__!="a"} or {__name__=~".+"} or {job="b"}': '~node_\\w+',
    'http.größe{a.b="c"} bitand 4 > 0.5': 'http.größe',
    'rate(node_$kind[$__rate_interval]) > $limit': '~node_.*',
  };
  for (const [query, keys] of Object.entries(cases)) assert.equal([...namedMetrics(query)].join(' '), keys);
  const dashboard = {
    panels: [{ title: 'c', targets: [{ expr: 'a' }] }],
    templating: { list: [{ query: { query: 'b' } }] },
  };
  assert.deepEqual(metricsOfQueries(dashboardQueries(dashboard)), ['a', 'b']);
});

test('property: the names are those that the parser finds', async () => {
  const { query } = fc.letrec<{ query: string }>((tie) => ({
    query: fc.oneof(
      { maxDepth: 4 },
      fc
        .tuple(
          fc.constantFrom('up', 'a:b', 'sum_x', '_c'),
          fc.constantFrom('', '{x="#"}', "{x!~'}y'}", ' offset 5m'),
        )
        .map((parts) => parts.join('')),
      tie('query').map((inner) => `sum without (job, x) (${inner})`),
      tie('query').map((inner) => `max_over_time((${inner})[1h:5m]) # other\n`),
      fc
        .tuple(tie('query'), fc.constantFrom('+', 'OR', '> bool', '* on (x) group_left (y)'), tie('query'))
        .map(([a, operator, b]) => `(${a}) ${operator} (${b})`),
    ),
  }));
  await fc.assert(
    fc.property(query, (text) => {
      assert.deepEqual(namedMetrics(text), new Set(selectorsOf(parseExpr(text)).map(({ name }) => name)));
    }),
    { seed: 1 },
  );
});
