import assert from 'node:assert/strict';
import { test } from 'node:test';
import { Labels } from '../../lib/model/index.ts';
import { testWorld } from '../../lib/runtime/testing/index.ts';
import { isScrapeMissed } from './missed_scrape.ts';

const intervalMs = 10_000;
const publicLabels = Labels.fromRecord({ job: 'j', instance: 'i' });
const labels = Labels.fromRecord({ __name__: 'scrape_duration_seconds', job: 'j', instance: 'i' });

interface Scene {
  /** All times are relative to the last scheduled scrape. */
  readonly movedMs: number;
  readonly isFormerOwnerUp: boolean;
  /** Each took 500 ms. */
  readonly stored: readonly { readonly timestampMs: number; readonly arrivesMs?: number }[];
}

/** When the new owner scrapes out of turn; undefined if it does not. */
async function catchUpMs({ movedMs, isFormerOwnerUp, stored }: Scene): Promise<number | undefined> {
  const { scheduler } = testWorld();
  const { clock } = scheduler;
  const dueMs = Math.ceil(clock.nowMs() / intervalMs) * intervalMs;
  await scheduler.runFor(dueMs + movedMs - clock.nowMs());
  const select = () => {
    const arrived = stored.filter(({ arrivesMs = 0 }) => dueMs + arrivesMs <= clock.nowMs());
    const timestamps = Float64Array.from(arrived, ({ timestampMs }) => dueMs + timestampMs);
    return arrived.length === 0 ? [] : [{ labels, timestamps, values: timestamps.map(() => 0.5) }];
  };
  const moved = {
    target: { publicLabels, intervalMs },
    offsetMs: 0,
    isFormerOwnerUp,
    store: () => ({ select }),
  };
  return scheduler.runUntilSettled(
    isScrapeMissed(moved, clock).then((isMissed) => (isMissed ? clock.nowMs() - dueMs : undefined)),
  );
}

const earlier = { timestampMs: -intervalMs };
const planned = { movedMs: 20, isFormerOwnerUp: true };
const cases: readonly [string, Scene, number | undefined][] = [
  ['a stored scrape is not repeated', { ...planned, stored: [earlier, { timestampMs: 0 }] }, undefined],
  [
    'nor is one in flight',
    { ...planned, stored: [earlier, { timestampMs: 0, arrivesMs: 1_500 }] },
    undefined,
  ],
  ['one that fell between two owners is made up for', { ...planned, stored: [earlier] }, 2_000],
  ['a replica without history trusts a running owner', { ...planned, stored: [] }, undefined],
  ['a dead owner is not waited for', { movedMs: 1_500, isFormerOwnerUp: false, stored: [earlier] }, 1_500],
  [
    'a scrape that is due soon will do',
    { movedMs: 9_500, isFormerOwnerUp: false, stored: [earlier] },
    undefined,
  ],
];

for (const [name, scene, expectedMs] of cases)
  test(name, async () => assert.equal(await catchUpMs(scene), expectedMs));
