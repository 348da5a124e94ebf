import assert from 'node:assert/strict';
import test from 'node:test';
import { ByteFormatError, ByteReader, ByteWriter } from '../../lib/base/index.ts';
import { Labels, LabelsIndex, labelCache } from '../../lib/model/index.ts';
import { readLabelTable, writeLabelTable } from './label_table.ts';

/** With a byte before and after the table. */
function encode(sets: readonly Labels[]): Uint8Array {
  const writer = new ByteWriter();
  writer.u8(1);
  writeLabelTable(writer, sets);
  writer.u8(2);
  return writer.finish();
}

function decode(bytes: Uint8Array): Labels[] {
  const reader = new ByteReader(bytes);
  reader.u8();
  const sets = readLabelTable(reader);
  assert.deepEqual([reader.u8(), reader.remaining], [2, 0]);
  return sets;
}

const pods = (last: string): Labels[] =>
  Array.from({ length: 100 }, (_, i) => Labels.fromRecord({ pod: i === 99 ? last : `p${i}` }));

test('a repeated table is not parsed again, nor mistaken for a similar or truncated one', (t) => {
  const find = t.mock.method(labelCache, 'findText');
  for (const last of ['a', 'b', 'a', 'b']) {
    const bytes = encode(pods(last));
    const sets = decode(bytes);
    assert.equal(`${sets}`, `${pods(last)}`);
    assert.deepEqual(encode(sets), bytes);
    // The cache must keep its own copies, so changing these must not affect the next round.
    sets.reverse();
    bytes.fill(0);
  }
  assert.equal(find.mock.callCount(), 2 * 101);
  assert.throws(() => decode(encode(pods('a')).slice(0, -2)), ByteFormatError);
});

test('decoded label sets match the originals in an index, also with non-ASCII values', () => {
  const sets = ['a', 'é', 'Ã©', '\u{1f600}'].map((value) => Labels.fromRecord({ value }));
  const index = new LabelsIndex();
  for (const labels of sets) index.add(labels);
  for (let round = 0; round < 2; round++)
    assert.deepEqual(
      decode(encode(sets)).map((labels) => index.indexOf(labels)),
      [0, 1, 2, 3],
    );
});
