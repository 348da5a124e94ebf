import assert from 'node:assert/strict';
import { test } from 'node:test';
import { silentLogger as log, Registry } from '../../lib/base/index.ts';
import { VirtualClock } from '../../lib/base/testing/virtual_clock.ts';
import { scopeText } from '../../lib/model/index.ts';
import { parseSelector } from '../../lib/promql/index.ts';
import { Tracing } from '../../lib/tracing/index.ts';
import type { QuerySpec } from '../../query/serving/index.ts';
import { ClusterView } from '../../storage/shards/index.ts';
import { RuleSources } from './rule_sources.ts';

test('a rule that keeps its former selectors reads only those, and shares no result with the others', async (t) => {
  const clock = new VirtualClock();
  const registry = new Registry();
  const read: unknown[] = [];
  const vector = async ({ scope = [], round }: QuerySpec) => {
    read.push([scopeText(scope), round !== undefined]);
    return { samples: [], warnings: [], isUnsettled: false, isIncomplete: true };
  };
  const sources = new RuleSources({
    ...{ clock, log, registry, queries: { vector }, limits: { timeoutMs: 1_000 } },
    view: new ClusterView('a', 1, clock),
    tracer: new Tracing({ nodeId: 'a', version: '0', log, registry }),
    tableCheck: { isCurrent: async () => true },
    whenServing: (run: () => unknown) => run(),
  } as never);
  const narrowed = { exprs: ['sum(heat)'], reads: [parseSelector('{ns="shop"}')] };
  const { query } = sources.within({ reads: [parseSelector('{ns=~"s.+"}')], narrowed });
  for (const expr of ['sum(heat)', 'heat'])
    assert.partialDeepStrictEqual(
      await query(expr, 0, t.signal, { file: 'f', name: 'g' } as never, { group: {}, written: [] }),
      { incomplete: false, lacksPast: true },
    );
  assert.deepEqual(read, [
    ['{ns="shop"}', false],
    ['{ns=~"s.+"}', true],
  ]);
});
