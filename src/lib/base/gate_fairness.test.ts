import assert from 'node:assert/strict';
import { test } from 'node:test';
import { Gate } from './gate.ts';

test('with 100 of one caller waiting, another caller enters at once, and a third is next', async () => {
  const gate = new Gate({ max: 2, waitingMax: 100, whenFull: () => new Error('full') });
  const { signal } = new AbortController();
  const admitted: string[] = [];
  const enter = (caller: string) =>
    gate.enter(AbortSignal.any([signal]), caller).then(() => admitted.push(caller));
  for (let i = 0; i < 102; i++) void enter('heavy');
  await assert.rejects(enter('heavy'), /full/);
  void enter('small');
  void enter('other');
  await new Promise(setImmediate);
  assert.deepEqual(admitted, ['heavy', 'heavy', 'small']);
  for (const leaving of ['heavy', 'small', 'other']) gate.leave(leaving);
  await new Promise(setImmediate);
  assert.deepEqual(admitted, ['heavy', 'heavy', 'small', 'other', 'heavy']);
  assert.deepEqual([gate.inside, gate.size], [2, 101]);
});

test('ten callers can each fill a queue, and another can still wait', () => {
  const gate = new Gate({ max: 1, waitingMax: 4, whenFull: () => new Error('full') });
  for (const caller of 'yz') gate.tryEnter(caller);
  for (const caller of `${'abcdefghij'.repeat(5)}k`)
    gate.enter(new AbortController().signal, caller).catch(() => undefined);
  assert.equal(gate.size - gate.inside, 41);
});
