import assert from 'node:assert/strict';
import { existsSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { test } from 'node:test';
import { PowerMark } from './power_mark.ts';

const cases = [
  { fsync: 'interval', end: 'is killed', boots: false, hasLost: false },
  { fsync: 'interval', end: 'is killed', boots: true, hasLost: true },
  { fsync: 'interval', end: 'stops', boots: true, hasLost: false },
  { fsync: 'always', end: 'is killed', boots: true, hasLost: false },
  { fsync: 'os', end: 'stops', boots: true, hasLost: true },
] as const;

for (const { fsync, end, boots, hasLost } of cases) {
  test(`fsync ${fsync}, the node ${end}${boots ? ', the machine boots' : ''}: ${hasLost ? 'something may be' : 'nothing is'} lost`, (context) => {
    const directory = mkdtempSync(join(tmpdir(), 'torchring-power-'));
    context.after(() => rmSync(directory, { recursive: true }));
    const mark = new PowerMark(directory, fsync);
    assert.equal(mark.hasLostPower(), false);
    mark.set();
    if (end === 'stops') mark.clear();
    const file = join(directory, 'unsynced');
    if (boots && existsSync(file)) writeFileSync(file, 'an earlier boot');
    // A start that fails early does not clear the evidence.
    new PowerMark(directory, fsync).clear();
    assert.equal(new PowerMark(directory, fsync).hasLostPower(), hasLost);
  });
}

test('after a power loss, writes count as lost from a minute before the mark was last touched', async (context) => {
  const directory = mkdtempSync(join(tmpdir(), 'torchring-power-'));
  context.after(() => rmSync(directory, { recursive: true }));
  const mark = new PowerMark(directory, 'interval');
  mark.set();
  assert.equal(mark.lostSinceMs(), undefined);
  writeFileSync(join(directory, 'unsynced'), 'an earlier boot');
  await mark.touch(5_000_000);
  assert.equal(new PowerMark(directory, 'interval').lostSinceMs(), 4_940_000);
});
