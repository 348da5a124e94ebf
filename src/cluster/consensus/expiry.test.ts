import assert from 'node:assert/strict';
import { test } from 'node:test';
import { silentLogger } from '../../lib/base/index.ts';
import { VirtualClock } from '../../lib/base/testing/virtual_clock.ts';
import { Expiry } from './expiry.ts';

test('entries expire by the confirmed time, however far the wall clock has jumped', () => {
  const virtual = new VirtualClock(1e12);
  const clock = Object.assign(virtual, { confirmedMs: () => virtual.monotonicMs() });
  const state = { entries: () => [{ expiresAtMs: 120_000 }], placement: { withoutPast: () => undefined } };
  const proposed: unknown[] = [];
  const propose = async (command: unknown) => void proposed.push(command);
  new Expiry({ clock, log: silentLogger, ledState: () => state as never, propose }).start();
  clock.advance(120_000);
  assert.deepEqual(proposed, [{ kind: 'expire', nowMs: 120_000 }]);
});
