import assert from 'node:assert/strict';
import { test } from 'node:test';
import { httpClient } from '../../lib/config/index.ts';
import { ApiError } from './errors.ts';
import { ObjectReader } from './object_reader.ts';
import { pollingDiscovery } from './polling.ts';
import { RunningDiscovery } from './testing/running.ts';

test('a machine that was never read is left to the peers, and ten failures end the refresh', async (context) => {
  const config = { mechanism: 'test', refreshIntervalMs: 60_000, httpClientConfig: httpClient().initial() };
  let ids = ['bad', 'good'];
  let reads = 0;
  const machine = (id: string) => ({
    id,
    async readTargets() {
      reads++;
      if (id !== 'good') throw new ApiError(500, 'broken');
      return [{ __address__: id }];
    },
  });
  const running = new RunningDiscovery(context, (deps) => {
    const reader = new ObjectReader('test', deps);
    return pollingDiscovery(config, deps, () => ({
      list: (signal, onFailure) => reader.read(ids.map(machine), signal, onFailure),
    }));
  });
  assert.deepEqual(
    (await running.nextGroups()).map(({ source, targets, isUnread }) => [source, targets.length, isUnread]),
    [
      ['bad', 0, true],
      ['good', 1, undefined],
    ],
  );
  ids = Array.from({ length: 100 }, (_, index) => `bad-${index}`);
  reads = 0;
  await running.refresh();
  await running.idle();
  assert.equal(reads, 10);
  assert.equal(await running.value('prometheus_sd_refresh_failures_total'), 2);
});
