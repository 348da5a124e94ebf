import assert from 'node:assert/strict';
import { test } from 'node:test';
import type { Series } from '../../api/types.ts';
import { stack, toHeatmap, toLines } from './chart_data.ts';
import { toCsv } from './csv.ts';
import { emptyPanel, readPanels, writePanels } from './panel_state.ts';
import { parsePlan } from './plan.ts';

const grid = { start: 0, end: 20, step: 10 };

test('a Prometheus 2 link keeps its settings when the URL is rewritten', () => {
  const params = new URLSearchParams(
    'g0.expr=up&g0.tab=0&g0.stacked=1&g0.range_input=2h&g0.step_input=30&g0.end_input=2025-01-02 03:04:05&g1.expr=&g1.range_input=junk&tz=UTC',
  );
  const panels = readPanels(params);
  assert.deepEqual(panels[0], {
    ...emptyPanel,
    expr: 'up',
    tab: 'graph',
    display: 'stacked',
    rangeMs: 7_200_000,
    stepMs: 30_000,
    endMs: Date.parse('2025-01-02T03:04:05Z'),
  });
  assert.equal(panels[1]?.rangeMs, emptyPanel.rangeMs);
  writePanels(params, panels);
  assert.deepEqual(readPanels(params), panels);
  assert.equal(params.get('tz'), 'UTC');
});

test('missing and infinite samples are gaps, and add nothing to a stack', () => {
  const [line] = toLines(
    [
      {
        metric: {},
        values: [
          [0, '2'],
          [20, '+Inf'],
        ],
      },
    ],
    grid,
  );
  assert.deepEqual(line?.values, [2, null, null]);
  assert.deepEqual(stack([line.values, [1, 5, null]]).at(-1), [3, 5, null]);
});

test('the legend includes the samples that cannot be drawn', () => {
  const legend = (...texts: string[]) =>
    toLines([{ metric: {}, values: texts.map((text, i) => [i * grid.step, text]) }], grid).flatMap(
      ({ min, max, last }) => [min, max, last],
    );
  assert.deepEqual(legend('+Inf'), [Infinity, Infinity, Infinity]);
  assert.deepEqual(legend('NaN', '2', '-Inf'), [-Infinity, 2, -Infinity]);
  assert.deepEqual(legend('1', '2', 'NaN'), [1, 2, Number.NaN]);
});

test('a heatmap takes cumulative buckets apart and adds up histograms', () => {
  const bucket = (job: string, le: string, value: string): Series => ({
    metric: { job, le },
    values: [[10, value]],
  });
  const heatmap = toHeatmap(
    [bucket('a', '+Inf', '10'), bucket('a', '10', '9'), bucket('a', '2', '4'), bucket('b', '10', '2')],
    grid,
  );
  assert.deepEqual(heatmap?.bounds, [0, 2, 10, Infinity]);
  assert.deepEqual(
    heatmap.rows.map((row) => row[1]),
    [5, 6, 1],
  );
});

test('CSV cells cannot be formulas, but numbers keep their sign', () => {
  const csv = toCsv([{ metric: { '=a': '@x', b: '-1+"2"', c: ' +1' }, value: [0, '-1.5e-7'] }]);
  assert.equal(csv, `'=a,b,c,timestamp,value\r\n'@x,"'-1+""2""",' +1,1970-01-01T00:00:00.000Z,-1.5e-7\r\n`);
});

test('a plan becomes a tree', () => {
  const roots = parsePlan(
    'aggregate sum(a / b)  [not pushed down: a join]  series=1 samples=2 ms=3.5 (1.0)\n  binary a / b\n    selector a  [pushed down]\n    selector b\n\nnode-1',
  );
  assert.deepEqual(
    roots.map(({ notPushedReason, output }) => [notPushedReason, output?.ms]),
    [['a join', 3.5]],
  );
  assert.deepEqual(
    roots[0]?.children[0]?.children.map(({ isPushedDown }) => isPushedDown),
    [true, false],
  );
});
