import assert from 'node:assert/strict';
import { test } from 'node:test';
import { CodedError, type Logger } from '../../lib/base/index.ts';
import { runtimeErrorCodes } from '../../lib/runtime/index.ts';
import { warnUnstored } from './block_receiver.ts';

test('records that arrive while a replica stops are no warning', () => {
  const warned: unknown[] = [];
  const log = { warn: (fields: unknown) => warned.push(fields) } as unknown as Logger;
  warnUnstored(log, 4, new CodedError(runtimeErrorCodes.stopped, 'actor /shard-4 has stopped'));
  warnUnstored(log, 5, new Error('unexpected'));
  assert.deepEqual(warned, [{ shard: 5, err: 'unexpected' }]);
});
