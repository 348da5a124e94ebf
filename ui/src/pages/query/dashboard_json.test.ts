import assert from 'node:assert/strict';
import { test } from 'node:test';
import * as fc from 'fast-check';
import {
  listOf,
  panelsOf,
  readDashboard,
  unsupportedInPanel,
} from '../../../../src/server/dashboards/index.ts';
import { dashboardJson, editablePanels, units } from './dashboard_json.ts';
import { emptyPanel, type Panel } from './panel_state.ts';

const expr = fc.constantFrom('up', 'rate(x[$__rate_interval])', '{"é"="\\""}');
const common = {
  expr,
  more: fc.array(expr, { maxLength: 3 }),
  title: fc.string(),
  unit: fc.constantFrom(...units.map(({ value }) => value)),
};
const anyPanel = fc
  .record({
    ...common,
    tab: fc.constantFrom('table', 'graph'),
    display: fc.constantFrom('lines', 'stacked', 'heatmap'),
    rangeMs: fc.constantFrom(61_000, 5_400_000, 14 * 86_400_000),
    stepMs: fc.constantFrom(undefined, 90_000),
    startsAtZero: fc.boolean(),
  })
  .map((fields): Panel => ({ ...emptyPanel, ...fields }));

/** What decides the look of a panel. */
function shown({ expr, more, title, unit, tab, display, rangeMs, stepMs, startsAtZero }: Panel) {
  return [
    expr,
    more,
    title,
    unit,
    tab === 'graph' && [display, rangeMs, stepMs, display !== 'heatmap' && startsAtZero],
  ];
}

test('property: saved panels are fully supported, and open again as they were', async () => {
  await fc.assert(
    fc.property(fc.array(anyPanel, { minLength: 1, maxLength: 5 }), (panels) => {
      const json = JSON.parse(JSON.stringify(dashboardJson(panels)));
      assert.deepEqual(editablePanels(json)?.map(shown), panels.map(shown));
      const dashboard = readDashboard(json);
      assert.deepEqual(
        panelsOf(dashboard).flatMap((panel) => unsupportedInPanel(panel, dashboard.variables)),
        [],
      );
    }),
    { seed: 1 },
  );
});

test('a dashboard is editable only if saving it again loses nothing', () => {
  const json = dashboardJson([{ ...emptyPanel, expr: 'up', tab: 'graph' }]);
  const [panel = {}] = listOf(json['panels']);
  assert.ok(
    editablePanels({
      ...json,
      tags: ['kept'],
      panels: [Object.fromEntries(Object.entries(panel).reverse())],
    }),
  );
  for (const change of [{ description: 'text' }, { type: 'gauge' }, { gridPos: { x: 3 } }])
    assert.equal(editablePanels({ ...json, panels: [{ ...panel, ...change }] }), undefined);
  assert.equal(editablePanels({ ...json, templating: { list: [{ name: 'job' }] } }), undefined);
});
