import assert from 'node:assert/strict';
import { type TestContext, test } from 'node:test';
import { halfOf, Labels, Matcher, MatchType } from '../../../../lib/model/index.ts';
import type { Block } from '../../block/block.ts';
import { copyOfBlock } from '../../block/copy/block_copy.ts';
import type { BucketBlock } from '../../block/read/bucket_blocks.ts';
import { Stage } from '../../retention/stage.ts';
import {
  dayMs,
  HistoryStore,
  importSeries,
  matching,
  originMs,
  sampledSeries,
} from '../../testing/history_store.ts';

const minuteMs = 60_000;
const matchers = [Matcher.create(MatchType.Equal, '__name__', 'm')];

/** A store with one block, which has a sample every ten minutes. */
async function replica(t: TestContext, fromMinute: number, endMinute: number) {
  const history = await HistoryStore.open(originMs + 20 * dayMs);
  t.after(() => history.directory.close());
  const { store } = history;
  await importSeries(store, [
    sampledSeries(
      { __name__: 'm' },
      originMs + fromMinute * minuteMs,
      originMs + endMinute * minuteMs,
      10 * minuteMs,
      () => 1,
    ),
  ]);
  return { history, store, bucket: store.bucket, block: store.bucket.olderThan(0)[0] as Block };
}

async function uploaded(t: TestContext): Promise<BucketBlock> {
  const { bucket, block } = await replica(t, 0, 120);
  const pieces: Uint8Array[] = [];
  const written = await bucket.write([block], Stage.none, async (more) => void pieces.push(...more));
  const bytes = new Uint8Array(Buffer.concat(pieces));
  return {
    id: 'a',
    startMs: originMs,
    header: written?.encoded ?? '',
    sequence: 1,
    shards: 1,
    stage: 0,
    deleted: [],
    read: async (offset, length) => bytes.slice(offset, offset + length),
  };
}

test('a local block is redundant only if the bucket shows all its samples', async (t) => {
  const listed = await uploaded(t);
  const isRedundant = async (endMinute: number, changes: Partial<BucketBlock> = {}): Promise<boolean> => {
    const { bucket, block } = await replica(t, 0, endMinute);
    bucket.show([{ ...listed, ...changes }]);
    return bucket.isRedundant(block);
  };
  assert.equal(await isRedundant(120, { read: () => assert.fail('equal digests need no read') }), true);
  assert.equal(await isRedundant(60), true);
  assert.equal(await isRedundant(130), false);
  assert.equal(await isRedundant(120, { deleted: [{ matchers, fromMs: 0, toMs: originMs }] }), false);
});

test('late samples are not downsampled apart from those in the bucket', async (t) => {
  const { history, store, bucket } = await replica(t, 5, 120);
  bucket.show([await uploaded(t)]);
  history.follow({ downsampling: [{ match: matching('m'), afterMs: dayMs, resolutionMs: 60 * minuteMs }] });
  await history.maintain();
  assert.notEqual(bucket.history.stage, Stage.none);
  assert.equal((await store.select(matchers, 0, Infinity))[0]?.timestamps.length, 24);
});

test("a block in the bucket is divided by the committed split, also where the store's own had other rules", async (t) => {
  const [{ history }, listed] = [await replica(t, 0, 120), await uploaded(t)];
  await history.directory.splitter.split({ from: 1, rules: [{ job: 'j', labels: ['id'] }] });
  const { bucket } = await history.directory.openShard(0);
  const committed = { from: 1, rules: [] };
  bucket.show([listed]);
  bucket.show([listed], [committed]);
  for (let id = 0; id < 16; id++) {
    const labels = Labels.fromRecord({ job: 'j', instance: 'a', id: `${id}` });
    assert.equal(bucket.list.blocks[0]?.share?.owns(labels), halfOf(labels, 0, committed) === 0);
  }
});

test('a recall does not count on a block that is being dropped', async (t) => {
  const { store, bucket, block } = await replica(t, 0, 120);
  const { head } = await copyOfBlock(block);
  await bucket.release([block], async () => {
    assert.equal(await store.hasBlock(head), false);
    return false;
  });
  assert.equal(await store.hasBlock(head), true);
});
