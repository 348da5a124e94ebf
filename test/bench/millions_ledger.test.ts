import assert from 'node:assert/strict';
import { once } from 'node:events';
import { createServer } from 'node:http';
import type { AddressInfo } from 'node:net';
import { test } from 'node:test';
import type { Fleet } from '../../bench/cluster/support/millions/fleet.ts';
import { lostScrapes, missedScrapes } from '../../bench/cluster/support/millions/ledger.ts';

const podOf = (instance: string, scrapesMs: number[]) => ({ labels: { instance }, scrapesMs });
const pods = [podOf('steady', [0, 100, 210, 300]), podOf('gap', [0, 300]), podOf('silent', [0, 100])];
const fleet = { intervalMs: 100, pods, allPods: [...pods, podOf('replaced', [0])] } as unknown as Fleet;

test('scrapes are missed in a gap and after the last one, but not of a replaced pod', () => {
  assert.equal(missedScrapes(fleet, { fromMs: 0, toMs: 400 }), 4);
  assert.equal(missedScrapes(fleet, { fromMs: 0, toMs: 200 }), 1);
  assert.equal(missedScrapes(fleet, { fromMs: 200, toMs: 400 }), 3);
});

test('a scrape is lost if one of its samples is, unless it was in flight at the kill', async (context) => {
  const result = Object.entries({ steady: 399, gap: 200, silent: 300 }).map(([instance, samples]) => ({
    metric: { instance },
    value: [0, `${samples}`],
  }));
  const server = createServer((_, response) => response.end(JSON.stringify({ data: { result } })));
  await once(server.listen(0, '127.0.0.1'), 'listening');
  context.after(() => server.close().closeAllConnections());
  const url = `http://127.0.0.1:${(server.address() as AddressInfo).port}`;
  assert.equal(await lostScrapes(fleet, url, { fromMs: 0, toMs: 400 }), 2);
  assert.equal(await lostScrapes(fleet, url, { fromMs: 0, toMs: 400 }, { fromMs: 200, toMs: 250 }), 1);
});
