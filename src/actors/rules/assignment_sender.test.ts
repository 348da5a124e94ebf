import assert from 'node:assert/strict';
import test from 'node:test';
import { silentLogger } from '../../lib/base/index.ts';
import { isCall } from '../../lib/calls/testing/index.ts';
import type { ActorRef } from '../../lib/runtime/index.ts';
import { DeterministicScheduler, testWorld } from '../../lib/runtime/testing/index.ts';
import type { WorkerMessage } from '../worker/messages.ts';
import { AssignmentSender } from './assignment_sender.ts';
import { assignRulesCall } from './messages.ts';
import { testRuleOptions } from './testing/rule_node.ts';

test('changes share a message, settings travel once, and a restarted worker gets them again', async () => {
  const scheduler = new DeterministicScheduler(1);
  const { system } = testWorld({ scheduler });
  const received: string[] = [];
  const start = (name: string): ActorRef<WorkerMessage> => {
    const receive = (message: WorkerMessage): void => {
      if (!isCall(assignRulesCall, message)) return;
      received.push(`${name}${message.request.settings === undefined ? '' : ' with settings'}`);
      message.replyTo.ok(undefined);
    };
    return system.spawn({ kind: 'worker', create: () => ({ receive }) }, name);
  };
  let worker: ActorRef<WorkerMessage> | undefined = start('first');
  const assignment = {
    settings: { groups: [], options: testRuleOptions },
    keys: new Map<string, number>(),
    authority: { epochs: [], hasQuorum: true, mayActAlone: false, hasOtherMembers: false },
    resends: 0,
  };
  const sender = new AssignmentSender(
    () => worker ?? assert.fail('the worker is starting'),
    () => assignment,
    { clock: scheduler.clock, log: silentLogger },
  );
  await scheduler.runUntilSettled(Promise.all([sender.send(), sender.send(), sender.send()]));
  await scheduler.runUntilSettled(sender.send());
  worker = undefined;
  await scheduler.runUntilSettled(sender.send());
  worker = start('second');
  await scheduler.runFor(5_000);
  assert.deepEqual(received, ['first with settings', 'first', 'second with settings']);
});
