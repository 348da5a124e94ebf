import assert from 'node:assert/strict';
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { test } from 'node:test';
import { checkDashboards } from './check_dashboards.ts';

test('unsupported features are listed, and only a file that is no dashboard fails', (context) => {
  const directory = mkdtempSync(join(tmpdir(), 'torchring-check-'));
  context.after(() => rmSync(directory, { recursive: true }));
  const check = (...texts: string[]) => {
    const files = texts.map((_, index) => join(directory, `${index}.json`));
    for (const [index, file] of files.entries()) writeFileSync(file, texts[index] ?? '');
    const lines: string[] = [];
    const code = checkDashboards(files, {
      out: (text) => lines.push(text),
      error: (text) => lines.push(text),
    });
    return { code, text: lines.join('') };
  };
  const dashboard = JSON.stringify({ panels: [{ type: 'stat' }, { id: 7, title: 'Map', type: 'geomap' }] });
  const { code, text } = check(dashboard, dashboard);
  assert.equal(code, 0);
  assert.match(
    text,
    /Not supported: panel 7 "Map": panel type "geomap"\n\n2 of 4 panels \(50\.0%\) in 2 dashboards/,
  );
  for (const bad of ['{', '{"groups": []}', 'null']) {
    assert.equal(check(dashboard, bad).code, 1);
    assert.match(check(dashboard, bad).text, /FAILED: \S+1\.json: /);
  }
});
