import assert from 'node:assert/strict';
import { test } from 'node:test';
import {
  FloatHistogram,
  Labels,
  senderLabel,
  type WriteBatch,
  WriteBatchBuilder,
} from '../../../lib/model/index.ts';
import { emptyOutcome } from '../../tsdb/index.ts';
import { ShardSenders } from './shard_senders.ts';

function shard() {
  const stored: string[] = [];
  const state = { fails: false };
  const senders = new ShardSenders({ select: () => [] }, undefined);
  const append = async ({ series, refs, timestamps, histograms }: WriteBatch) => {
    if (state.fails) throw new Error('the disk is full');
    for (const [at, ref] of refs.entries())
      stored.push(`${series.at(ref)} ${(timestamps[at] ?? 0) / 1000}${histograms?.[at] ? ' histogram' : ''}`);
    return emptyOutcome();
  };
  const send = (sender: string, seconds: number, ...series: Record<string, string>[]) => {
    const builder = new WriteBatchBuilder();
    for (const record of series) {
      const labels = Labels.fromRecord({ [senderLabel]: sender, ...record });
      if (record['kind'] === 'histogram')
        builder.addHistogram(labels, seconds * 1000, new FloatHistogram({ count: seconds }));
      else builder.add(labels, seconds * 1000, seconds);
    }
    return senders.append(builder.finish(), 100_000, append);
  };
  return { stored, state, send, senders };
}

test('sites that share their targets and sender names are kept apart, and series without a sender pass', async () => {
  const { stored, send, senders } = shard();
  const [eu, us] = [{ cluster: 'eu' }, { cluster: 'us', kind: 'histogram' }];
  await send('a', 0, eu, us);
  assert.equal((await send('b', 5, eu, us, { [senderLabel]: '', plain: '1' })).duplicates, 2);
  await send('a', 15, eu);
  await send('b', 20, eu, us);
  const histogram = '{cluster="us", kind="histogram"}';
  assert.deepEqual(stored, [
    '{cluster="eu"} 0',
    `${histogram} 0 histogram`,
    '{plain="1"} 5',
    '{cluster="eu"} 15',
    `${histogram} 5 histogram`,
    `${histogram} 20 histogram`,
  ]);
  const inUse = senders.uses().filter(({ seriesInUse }) => seriesInUse > 0);
  assert.deepEqual(
    inUse.map(({ site, sender }) => `${site['cluster']} ${sender}`),
    ['eu a', 'us b'],
  );
});

test("samples whose append failed are stored from the other sender's retry, and idle series are forgotten", async () => {
  const { stored, state, send, senders } = shard();
  state.fails = true;
  await assert.rejects(send('a', 15, { x: '1' }), /disk is full/);
  state.fails = false;
  await send('b', 10, { x: '1' });
  assert.deepEqual(stored, ['{x="1"} 10']);
  senders.sweep(100_000 + 11 * 60_000);
  assert.equal(senders.size, 0);
});
