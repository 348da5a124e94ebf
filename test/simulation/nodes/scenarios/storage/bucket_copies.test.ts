/** A cluster and a copy of its data directories share a bucket. They take turns, each in its own virtual time. */
import assert from 'node:assert/strict';
import { type TestContext, test } from 'node:test';
import { BucketScene, samplesPerDay as day, flags } from './bucket_scene.ts';

const adopt = { type: 'adopt', isConfirmed: true } as const;

async function upload(scene: BucketScene, daysAgo: number, hour = 1): Promise<void> {
  await scene.import([daysAgo], hour);
  await scene.untilMoved();
}

/** The same seed and steps give the same disks. Both clusters have one day in the bucket. */
async function originalAndCopy(context: TestContext, nodes = 1): Promise<[BucketScene, BucketScene]> {
  const start = async (): Promise<BucketScene> => {
    const scene = await BucketScene.start({ nodes, copies: 3 });
    context.after(() => scene.end());
    await scene.play(() => upload(scene, 90).then(() => scene.untilSwept()));
    return scene;
  };
  const [original, copy] = [await start(), await start()];
  assert.deepEqual(copy.cluster.bucket.objects, original.cluster.bucket.objects);
  copy.cluster.bucket.objects = original.cluster.bucket.objects;
  await copy.play(() => copy.restart());
  // After their first old query, only a write can find the conflict.
  for (const scene of [original, copy]) await scene.play(() => scene.expect(day));
  return [original, copy];
}

/** Gives the cluster time for two sweeps. */
async function assertStops(scene: BucketScene): Promise<void> {
  const { bucket } = scene.cluster;
  const before = [...bucket.objects.keys()];
  await scene.cluster.pause(45_000);
  assert.deepEqual(
    before.filter((key) => !bucket.objects.has(key)),
    [],
  );
  assert.deepEqual(await scene.problems(), ['bucket_refused']);
}

async function assertUploadStops(scene: BucketScene): Promise<void> {
  await scene.import([5]);
  await assertStops(scene);
  assert.ok((await scene.report()).pendingBytes > 0);
}

for (const first of ['original', 'copy'])
  test(`after the ${first} has rewritten a block, both clusters stop until one adopts the bucket`, async (context) => {
    const [original, copy] = await originalAndCopy(context);
    const [ahead, behind] = first === 'copy' ? [copy, original] : [original, copy];
    await ahead.play(() => upload(ahead, 90, 3));
    await behind.play(assertUploadStops);
    await ahead.play(assertUploadStops);
    await original.play(async () => {
      await original.act(adopt);
      await original.untilMoved();
      await original.expect(3 * day);
    });
    await copy.play(assertStops);
    await original.play(async () => {
      await original.untilSwept();
      assert.equal(await original.verify(), '');
      await original.untilProblems();
    });
  });

for (const [removal, remove, note] of [
  ['deletion', (copy: BucketScene) => copy.deleteHalf(), /lacks the deletion of {id=~/],
  [
    'shorter retention',
    (copy: BucketScene) => copy.cluster.reload({ retentionTime: '30d', policy: 'grace_period: 0s' }),
    /^$/,
  ],
] as const)
  test(`a copy's ${removal} takes no sample from the original`, async (context) => {
    const [original, copy] = await originalAndCopy(context);
    await copy.play(async () => {
      const { bucketBytes } = await copy.report();
      await remove(copy);
      await copy.cluster.until(
        'the samples are removed',
        async () => (await copy.report()).bucketBytes < bucketBytes,
      );
    });
    await original.play(assertUploadStops);
    await copy.play(assertStops);
    await original.play(async () => {
      assert.match(`${(await original.act(adopt)).notes}`, note);
      await original.untilMoved();
      await original.untilSwept();
      await original.expect(2 * day);
    });
  });

test('a copy of one node that recovers the quorum is stopped by the original', async (context) => {
  const [original, copy] = await originalAndCopy(context, 3);
  await copy.play(async ({ cluster, node }) => {
    const gone = ['node-2', 'node-3'];
    for (const id of gone) cluster.node(id).kill();
    await cluster.until('the quorum is recovered', () =>
      node
        .use(({ recovery }) => recovery.run(gone, true))
        .then(
          () => true,
          () => false,
        ),
    );
    await copy.untilMoved();
  });
  await original.play(assertUploadStops);
  await copy.play(assertStops);
  await original.play(() => original.act(adopt).then(() => original.expect(2 * day)));
});

for (const isSwept of [false, true])
  test(`the first old query of a restored cluster warns${isSwept ? ', after its manifests were deleted' : ''}`, async (context) => {
    const [original, restored] = await originalAndCopy(context);
    await original.play(async () => {
      await upload(original, 30);
      if (isSwept) await original.untilSwept();
    });
    await restored.play(async () => {
      await restored.restart();
      assert.deepEqual(await restored.count('1h'), [0, '']);
      assert.equal((await restored.report()).requestsLastDay, 0);
      assert.match(
        (await restored.count('40d'))[1],
        /^incomplete answer.*(newer blocks|restored from snapshots)/,
      );
      await restored.untilProblems('bucket_refused');
      await assert.rejects(restored.act({ type: 'recall' }), /restored from snapshots/);
      await restored.act(adopt);
      await restored.expect(2 * day);
      await restored.untilProblems();
    });
  });

const withoutMarkers = (objects: Map<string, Uint8Array>): string[] =>
  [...objects.keys()].filter((key) => !key.startsWith('markers/'));

for (const [flag, value] of [
  ['url', 's3://copy'],
  ['s3.endpoint', 'http://127.0.0.1:1'],
] as const)
  test(`nothing moves while the nodes get the ${flag} of a copied bucket one at a time`, () =>
    BucketScene.run({ nodes: 3, shards: 4 }, async (scene) => {
      const { bucket, nodes } = scene.cluster;
      await scene.import([30]);
      await scene.untilMoved();
      const [old, keys] = [bucket.objects, [...bucket.objects.keys()]];
      bucket.objects = new Map(old);
      for (const [i, node] of nodes.entries()) {
        await scene.restart({ ...flags, [`storage.bucket.${flag}`]: value }, node);
        if (node === nodes.at(-1)) break;
        await scene.import([20 - 10 * i]);
        await scene.cluster.pause(15_000);
        // The second copy includes the markers of the nodes at the old address.
        for (const [key, bytes] of old) bucket.objects.set(key, bytes);
        await scene.cluster.pause(15_000);
        assert.deepEqual([old, bucket.objects].map(withoutMarkers), [keys, keys]);
        assert.deepEqual(await scene.problems(), ['bucket_mismatch']);
        await scene.expect((i + 2) * day);
      }
      old.clear();
      await scene.untilMoved();
      await scene.untilProblems();
      await scene.expect(3 * day);
      assert.equal(await scene.verify(), '');
    }));

test('blocks move to a directory that nodes mount at different paths, until one path leads to a copy', () =>
  BucketScene.run({ nodes: 3, shards: 4 }, async (scene) => {
    const { bucket, nodes } = scene.cluster;
    const mounted = (path: string) => ({ ...flags, 'storage.bucket.url': `/mnt/${path}` });
    for (const node of nodes) await scene.restart(mounted(node.id), node);
    await scene.import([30]);
    await scene.untilMoved();
    await scene.untilProblems();

    const requested: string[] = [];
    bucket.onRequest = (_node, _operation, key) => requested.push(key);
    await scene.restart(mounted(scene.node.id));
    await scene.import([20]);
    await scene.untilMoved();
    await scene.expect(2 * day);
    assert.doesNotMatch(requested.join(), /markers/);

    bucket.objects = new Map(bucket.objects);
    await scene.restart(mounted('copy'));
    await scene.cluster.pause(15_000);
    assert.deepEqual(await scene.problems(), ['bucket_mismatch']);
  }));
