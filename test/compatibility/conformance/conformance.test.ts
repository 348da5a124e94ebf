import assert from 'node:assert/strict';
import { readFile } from 'node:fs/promises';
import path from 'node:path';
import test from 'node:test';
import { fileURLToPath } from 'node:url';
import { runScriptInCluster } from './in_cluster.ts';
import { type CaseOutcome, runScript } from './run_script.ts';
import { scriptDirectory, scriptsOf } from './script_files.ts';

const here = path.dirname(fileURLToPath(import.meta.url));

async function failuresOf(
  directory: string,
  name: string,
  run: (text: string) => Promise<CaseOutcome[]> = runScript,
): Promise<{ total: number; failures: CaseOutcome[] }> {
  const outcomes = await run(await readFile(path.join(directory, name), 'utf8'));
  return { total: outcomes.length, failures: outcomes.filter(({ verdict }) => verdict !== undefined) };
}

test('all of our own cases pass: in the engine, at one node, and at five while one joins and one is killed', async () => {
  const directory = path.join(here, 'cases');
  for (const name of await scriptsOf(directory)) {
    const { total, failures } = await failuresOf(directory, name, runScriptInCluster);
    assert.ok(total > 0, `${name} has cases`);
    const shown = failures.map(({ command, verdict }) => `${name}:${command.line} ${verdict?.reason}`);
    assert.deepEqual(shown, []);
  }
});

test("of Prometheus' scripts at least as many cases pass as ever before", async (t) => {
  const given = process.env['TORCHRING_PROMQLTEST_DIR'];
  if (given === undefined)
    return t.skip('third-party cases: set TORCHRING_PROMQLTEST_DIR to a checkout of Prometheus');
  const directory = scriptDirectory(given);
  const floors = JSON.parse(await readFile(path.join(here, 'floors.json'), 'utf8')) as Record<string, number>;
  for (const [name, floor] of Object.entries(floors)) {
    const { total, failures } = await failuresOf(directory, name);
    const passed = total - failures.length;
    assert.ok(passed >= floor, `${name}: ${passed} pass, but ${floor} did`);
    assert.ok(passed <= floor, `${name}: ${passed} pass, raise its floor of ${floor} in floors.json`);
  }
});
