import assert from 'node:assert/strict';
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { test } from 'node:test';
import { checkDashboards } from './dashboards.ts';

test('unsupported features are listed, and only a file that is no dashboard fails', async (context) => {
  const directory = mkdtempSync(join(tmpdir(), 'torchring-check-'));
  context.after(() => rmSync(directory, { recursive: true }));
  const check = async (...texts: string[]) => {
    const files = texts.map((_, index) => join(directory, `${index}.json`));
    for (const [index, file] of files.entries()) writeFileSync(file, texts[index] ?? '');
    const lines: string[] = [];
    const code = await checkDashboards(files, {
      out: (text) => lines.push(text),
      error: (text) => lines.push(text),
    });
    return { code, text: lines.join('') };
  };
  const dashboard = JSON.stringify({ panels: [{ type: 'stat' }, { id: 7, title: 'Map', type: 'geomap' }] });
  const { code, text } = await check(dashboard, dashboard);
  assert.equal(code, 0);
  assert.match(
    text,
    /Not supported: panel 7 "Map": panel type "geomap"\n\n2 of 4 panels \(50\.0%\) in 2 dashboards/,
  );
  const list = [
    ['n', 'up'],
    ['label', 'up'],
    ['bad', 'up{'],
  ].map(([name, selector]) => ({ name, type: 'query', query: `label_values(${selector}, a)` }));
  const panels = [
    'topk($n, sum by ($label) (rate(a[$__rate_interval])))',
    'sum(up',
    'topk($topn, up)',
    'up{a="$bad"}',
    'up[5m]',
  ].map((expr) => ({ type: 'stat', targets: [{ expr }] }));
  assert.match(
    (await check(JSON.stringify({ templating: { list }, panels }))).text,
    /1 of 5 panels.*\n.*panel 2 "": invalid query A .*\n.*undefined variable \$topn.*\n.*invalid variable \$bad.*\n.*a range query/,
  );
  for (const bad of ['{', '{"groups": []}', 'null']) {
    assert.equal((await check(dashboard, bad)).code, 1);
    assert.match((await check(dashboard, bad)).text, /FAILED: \S+1\.json: /);
  }
});
