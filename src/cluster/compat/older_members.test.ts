import assert from 'node:assert/strict';
import { test } from 'node:test';
import { clusterVersions, oldestVersion } from '../control/cluster_version.ts';
import { OlderMembersWatch } from './older_members.ts';

test("a node accepts 0.10.0's proof until its log has the final version, and sends it only with a reason", () => {
  const final = clusterVersions['0.11'];
  for (const [what, holdsVersion, hadTableAtStart, logged, expected] of [
    ['a new node', false, false, oldestVersion, [true, false]],
    ['a new node that holds the version', true, false, oldestVersion, [true, true]],
    ['a restart during the upgrade', false, true, final - 1, [true, true]],
    ['a restart whose snapshot has the final version', true, true, final, [false, false]],
  ] as const) {
    const watch = new OlderMembersWatch(holdsVersion);
    const log = { version: oldestVersion, hadTableAtStart, loggedState: () => ({ version: logged }) };
    watch.load(log);
    assert.deepEqual([watch.arePossible(), watch.areExpected()], expected, what);
    log.version = final;
    watch.expect();
    assert.deepEqual([watch.arePossible(), watch.areExpected()], [false, false], what);
  }
});

test("a new node refuses 0.10.0's proof as soon as a peer says that the upgrade is final", () => {
  const watch = new OlderMembersWatch(true);
  const log = { version: oldestVersion, hadTableAtStart: false };
  watch.load({ ...log, loggedState: () => log });
  assert.equal(watch.areRuledOut(), false);
  watch.ruleOut();
  assert.deepEqual([watch.arePossible(), watch.areExpected(), watch.areRuledOut()], [false, false, true]);
});
