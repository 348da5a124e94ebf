import assert from 'node:assert/strict';
import { test } from 'node:test';
import { Labels, Matcher } from '../../lib/model/index.ts';
import { scopedShards, scopedSources } from './scoped_shards.ts';

const [job, shop] = [Matcher.create('=', 'job', 'app'), Matcher.create('=', 'team', 'shop')];
const { signal } = new AbortController();

test('every read of a shard, and of its parts, gets the matchers of the scope', async () => {
  const asked: string[] = [];
  const note = async ({ matchers, anyOf }: { matchers?: Matcher[]; anyOf?: Matcher[][] }) => {
    asked.push(String(matchers ?? anyOf));
    return [];
  };
  const part = { select: note };
  const inner = {
    ...part,
    series: note,
    exemplars: note,
    labels: (_: string, request: object) => note(request),
    parts: () => [part],
    split: async () => [part],
  };
  const shards = scopedShards(inner as never, [[shop]]);
  const [lookup, budget] = [{ anyOf: [[job]] } as never, {} as never];
  await shards.series(lookup, budget);
  await shards.labels('job', lookup, budget);
  await shards.exemplars(lookup, budget);
  const parts = [
    shards,
    shards.parts?.({ selections: [] } as never),
    await shards.split?.({ reads: [] } as never),
  ];
  for (const storage of parts.flat()) await storage?.select({ matchers: [job] } as never, signal);
  assert.deepEqual(asked, Array(6).fill(String([job, shop])));
});

test('series outside the scope are dropped if a remote store returns them', async () => {
  const found = ['shop', 'bank'].map((team) => ({ labels: Labels.fromRecord({ team }) }));
  const sources = scopedSources(async () => ({ select: async () => [found] }) as never, [[shop]]);
  const external = await sources?.([] as never);
  assert.deepEqual(await external?.select({ matchers: [] } as never, signal), [[found[0]]]);
});
