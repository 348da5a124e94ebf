import assert from 'node:assert/strict';
import test, { type TestContext } from 'node:test';
import { type RemoteWriteConfig, remoteWriteConfig } from '../../formats/remote/index.ts';
import { until } from '../../lib/base/testing/until.ts';
import { type BatchMetadata, WriteBatchBuilder } from '../../lib/model/index.ts';
import { batchOf } from '../../storage/tsdb/testing/fixtures.ts';
import { urlDigest, withNames } from '../names.ts';
import { TestReceiver } from '../testing/receiver.ts';
import { TestNode, writeConfig } from '../testing/world.ts';
import { TimeRanges } from './position.ts';
import { PositionNotes } from './position_notes.ts';

const labels = { externalLabels: {}, nameScheme: 'utf8' } as const;

/** A note as release 0.2.0 writes it. */
const numberedNote = (name: string, fromMs: number, serial = fromMs): BatchMetadata => ({
  metric: `\0remote_write/${name}`,
  type: '',
  unit: '',
  help: `{"version":1,"sinceMs":1,"unsent":[[${fromMs},null]],"serial":${serial}}`,
});

/** One shard's notes. Entries are unnamed and have the URL digest `u`; a position is given by its start. */
function shardNotes(...initial: BatchMetadata[]) {
  const notes = new Map(initial.map((note) => [note.metric, note]));
  const of = (names: readonly string[]) => new PositionNotes(names.map((name) => ({ name, url: 'u' })));
  return {
    notes,
    read: (...names: string[]) => names.map((name) => of(names).read(notes).get(name)?.unsent.first?.[0]),
    write(starts: Record<string, number>) {
      const changed = Object.entries(starts).map(
        ([name, fromMs]) => [name, { sinceMs: 1, unsent: new TimeRanges([[fromMs, Infinity]]) }] as const,
      );
      for (const note of of(Object.keys(starts)).write(notes, new Map(changed), 1))
        notes.set(note.metric, note);
    },
  };
}

test('a derived name depends on the settings of its own entry, but not on their order or on tuning', () => {
  const url = 'http://receiver.test/write';
  const namesOf = (...configs: RemoteWriteConfig[]) =>
    withNames(configs, remoteWriteConfig.initial()).map(({ name }) => name);
  const entries = [
    writeConfig(url),
    writeConfig(url, { headers: { a: '1', b: '2' } }),
    writeConfig(url, { authorization: { credentials: 'one' } }),
    writeConfig(url, { authorization: { credentials: 'two' } }),
    writeConfig(url, { write_relabel_configs: [{ source_labels: ['a'], regex: 'x', action: 'keep' }] }),
    writeConfig(url, { write_relabel_configs: [{ source_labels: ['a'], regex: 'y', action: 'keep' }] }),
    writeConfig(url.replace('//', '//user:secret@')),
  ];
  const names = namesOf(...entries);
  assert.equal(new Set(names).size, entries.length);
  assert.deepEqual(
    entries.flatMap((entry) => namesOf(entry)),
    names,
  );
  assert.equal(names[0], urlDigest(url));
  assert.deepEqual(namesOf(writeConfig(url, { headers: { b: '2', a: '1' } }, { capacity: 7 })), [names[1]]);
});

test('a position stays with its entry when others are reordered, removed or added', () => {
  const shard = shardNotes();
  shard.write({ a: 10, b: 20 });
  assert.deepEqual(shard.read('b', 'a'), [20, 10]);
  assert.deepEqual(shard.read('c', 'a', 'b'), [undefined, 10, 20]);
  shard.write({ b: 30 });
  assert.deepEqual(shard.read('c', 'b'), [undefined, 30]);
  assert.deepEqual(shard.read('a', 'b'), [10, 30]);
});

test('an edited entry continues the position that it had, also when the edit is reverted', () => {
  const shard = shardNotes();
  shard.write({ old: 1, a: 10, b: 20 });
  shard.write({ a: 10, b: 20 });
  assert.deepEqual(shard.read('a', 'edited'), [10, 20]);
  assert.deepEqual(shard.read('edited'), [10]);
  shard.write({ a: 10, edited: 50 });
  assert.deepEqual(shard.read('a', 'b'), [10, 50]);
  for (let edit = 0; edit < 100; edit++) shard.write({ [`token${edit}`]: 60 });
  assert.ok([...shard.notes.values()].map(({ help }) => help).join().length < 1000);
});

test('the positions that 0.2.0 stored apply until newer ones are written', () => {
  const shard = shardNotes(numberedNote('u', 10), numberedNote('u-2', 20));
  assert.deepEqual(shard.read('a', 'b'), [10, 20]);
  shard.write({ a: 30, b: 40 });
  assert.deepEqual(shard.read('b', 'a'), [40, 30]);
});

test('removing an entry during the upgrade loses no samples, and a long-abandoned position causes no resends', () => {
  const nowMs = Date.now();
  const first = numberedNote('u', nowMs);
  assert.deepEqual(shardNotes(first, numberedNote('u-2', nowMs - 60_000)).read('b'), [nowMs - 60_000]);
  assert.deepEqual(shardNotes(first, numberedNote('u-2', nowMs - 7 * 86_400_000)).read('a'), [nowMs]);
});

test('notes in an unknown format are no positions', () => {
  const notes = new PositionNotes([{ name: 'n' }, { name: 'a', url: 'u' }]);
  for (const help of [
    '',
    'null',
    '{"version":2}',
    '{"version":1,"sinceMs":0,"unsent":[["a"]],"entries":[null]}',
  ]) {
    const metrics = ['\0remote_write/n', '\0remote_write/u', '\0remote_write_url/u'];
    const stored = new Map(metrics.map((metric) => [metric, { metric, type: '', unit: '', help }]));
    assert.equal(notes.read(stored).size, 0);
  }
});

/** Two tenants of one receiver, which stores only the samples of `b` and refuses them until `recover` is called. */
async function twoTenants(context: TestContext) {
  const receiver = await TestReceiver.start(context);
  const tenant = (name: string, more = {}) =>
    writeConfig(receiver.url, { headers: { tenant: name, ...more } });
  let [isDown, sentToA] = [true, 0];
  receiver.intercept = (response) => {
    const { headers, samples = 0 } = receiver.requests.at(-1) ?? {};
    if (headers?.['tenant'] === 'b') return isDown && response.writeHead(503).end();
    sentToA += samples;
    return response.writeHead(204).end();
  };
  const node = await TestNode.start(context, tenant('a'));
  node.writer.configure([tenant('a'), tenant('b')], labels);
  node.own();
  const nowMs = Date.now();
  for (let i = 0; i < 100; i++) await node.append(batchOf([{ __name__: 'm' }, nowMs + i, 1]));
  await until('the samples arrive', () => sentToA === 100);
  await node.writer.flush();
  const recover = (): void => {
    isDown = false;
  };
  return { receiver, node, tenant, recover };
}

for (const [title, more] of [
  ['removes the entry before it', {}],
  ['also edits its headers', { token: 'new' }],
] as const) {
  test(`an entry catches up after a reload that ${title}`, async (context) => {
    const { receiver, node, tenant, recover } = await twoTenants(context);
    node.writer.configure([tenant('b', more)], labels);
    recover();
    await node.writer.flush();
    await until('the samples arrive', () => receiver.count === 100);
  });
}

test('an edited entry repeats nothing, although its position is not stored yet', async (context) => {
  const receiver = await TestReceiver.start(context);
  const node = await TestNode.start(context, writeConfig(receiver.url));
  const nowMs = Date.now();
  await node.own().append(batchOf([{ __name__: 'm' }, nowMs - 2, 1], [{ __name__: 'm' }, nowMs - 1, 1]));
  await until('the metric', async () => (await node.metric('samples_total')) === 2);
  await until('an empty queue', async () => (await node.metric('samples_pending')) === 0);
  node.writer.configure([writeConfig(receiver.url, { headers: { token: 'new' } })], labels);
  await node.append(batchOf([{ __name__: 'm' }, nowMs, 1]));
  await node.writer.flush();
  assert.equal(
    receiver.requests.reduce((sum, { samples }) => sum + samples, 0),
    3,
  );
});

test('an entry catches up after a restart without the entry before it', async (context) => {
  const { receiver, node, tenant, recover } = await twoTenants(context);
  node.crash();
  recover();
  await (await TestNode.start(context, tenant('b'), { disk: node.disk })).own().writer.flush();
  assert.equal(receiver.count, 100);
});

test('a node continues from the position that 0.2.0 stored', async (context) => {
  const receiver = await TestReceiver.start(context);
  const node = await TestNode.start(context, writeConfig(receiver.url, { headers: { tenant: 'a' } }));
  const startMs = Date.now() - 60_000;
  for (let i = 0; i < 10; i++) await node.append(batchOf([{ __name__: 'm' }, startMs + i, 1]));
  const metadata = [numberedNote(urlDigest(receiver.url), startMs + 4)];
  await node.append({ ...new WriteBatchBuilder().finish(), metadata });
  await node.own().writer.flush();
  assert.equal(receiver.count, 6);
});
