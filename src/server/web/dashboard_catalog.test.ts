import assert from 'node:assert/strict';
import { mkdirSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { test } from 'node:test';
import { silentLogger } from '../../lib/base/index.ts';
import { DashboardCatalog } from './dashboard_catalog.ts';

test('files are listed with the built-in dashboards, and change only at a reload', async (context) => {
  const directory = mkdtempSync(join(tmpdir(), 'torchring-dashboards-'));
  context.after(() => rmSync(directory, { recursive: true }));
  const write = (name: string, json: object) => writeFileSync(join(directory, name), JSON.stringify(json));
  for (const name of ['team', '..data']) mkdirSync(join(directory, name));
  write('a.json', { uid: 'same', title: 'A', panels: [] });
  write('b.json', { dashboard: { uid: 'same', title: 'B', panels: [] } });
  write('hosts.json', { uid: 'torchring-hosts', title: 'Our hosts', panels: [] });
  write('team/no uid.json', { rows: [] });
  write('..data/a.json', { title: 'Hidden', panels: [] });
  write('other.json', {});
  const catalog = new DashboardCatalog(directory, silentLogger);
  catalog.reload(30_000);
  const { dashboards, problems, scrapeIntervalMs } = await catalog.list();
  assert.deepEqual(
    dashboards.map(({ uid, folder }) => `${folder}/${uid}`),
    [
      '/same',
      '/b',
      '/torchring-hosts',
      'team/team-no-uid',
      '/torchring-kubernetes',
      '/torchring-machine',
      '/torchring-slos',
      '/torchring-cluster',
    ],
  );
  assert.match(problems.join('\n'), /^\S+other\.json: not a Grafana dashboard[^\n]*$/);
  assert.equal(scrapeIntervalMs, 30_000);

  write('a.json', { uid: 'same', title: 'Changed', panels: [] });
  assert.match(String(await catalog.json('same')), /"A"/);
  catalog.reload(30_000);
  assert.match(String(await catalog.json('same')), /"Changed"/);
  assert.equal(await catalog.json('unknown'), undefined);
});

test('a missing directory is reported, and leaves the built-in dashboards', async () => {
  const { dashboards, problems } = await new DashboardCatalog('/no/such/directory', silentLogger).list();
  assert.match(problems.join(), /^\/no\/such\/directory: .*ENOENT/);
  assert.ok(dashboards.length > 0 && dashboards.every(({ builtIn }) => builtIn));
});
