import assert from 'node:assert/strict';
import { test } from 'node:test';
import * as fc from 'fast-check';
import { packDashboard } from './pack.ts';
import { jsonOf } from './stored_dashboards.ts';

const bytesMax = 1 << 20;

test('property: a dashboard is exported with every field that it was saved with', async () => {
  await fc.assert(
    fc.property(fc.array(fc.jsonValue({ maxDepth: 3 })), async (panels) => {
      const text = JSON.stringify({ title: 'Café 🛒', panels, uid: 'shop' });
      const packed = await packDashboard(text, bytesMax);
      assert.deepEqual(JSON.parse(await jsonOf({ ...packed, folder: '' })), JSON.parse(text));
    }),
    { seed: 1 },
  );
});

test('a refusal names its reason', async () => {
  const withPanels = (panels: string): string => `{"title":"a","panels":[${panels}]}`;
  const cases: [string, RegExp][] = [
    ['{"title":', /JSON/],
    ['{"title":"a"}', /not a Grafana dashboard/],
    ['{"panels":[]}', /needs a "title"/],
    ['{"panels":[],"title":"a\\u001b[2J"}', /control characters/],
    [withPanels('['.repeat(100_000) + ']'.repeat(100_000)), /nested more than 500 levels deep/],
    [withPanels(`{"expr":"${'a'.repeat(500_001)}"}`), /queries have more than 500000/],
    [withPanels(`${'1e20,'.repeat(50_000)}1`), /larger than 1 MiB/],
    [withPanels(Array.from({ length: 201 }, (_, i) => `{"expr":"m${i}_$x"}`).join()), /200 metric names/],
  ];
  for (const [text, message] of cases)
    await assert.rejects(packDashboard(text, bytesMax), { code: 'bad_data', message });
});
