/** The commands of docs/switch/kube-prometheus-stack.md. */
import assert from 'node:assert/strict';
import { execSync } from 'node:child_process';
import { mkdtempDisposableSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { runCli } from '../../../../src/cli/cli.ts';
import { kubectl, kubectlWith, statefulSet, upgrade } from './stack.ts';

const [image = ''] = process.argv.slice(2);

/** Runs `torchring stack`, and returns the path of its output, in a directory that the caller disposes of. */
async function stackCommand(words: readonly string[], input: string) {
  const directory = mkdtempDisposableSync(join(tmpdir(), 'stack-'));
  const [inputFile, outputFile] = [join(directory.path, 'in.yaml'), join(directory.path, 'out.yaml')];
  writeFileSync(inputFile, input);
  const printed = { out: '', error: '' };
  const exitCode = await runCli(['stack', ...words, `--image=${image}`, inputFile], {
    out: (text) => (printed.out += text),
    error: (text) => (printed.error += text),
  });
  assert.equal(exitCode, 0, printed.error);
  writeFileSync(outputFile, printed.out);
  return { ...printed, outputFile, [Symbol.dispose]: () => directory.remove() };
}

/** Writes the values, runs the commands that this prints, and upgrades the release. */
export async function runTorchring(values: object, ...options: string[]): Promise<void> {
  const object = await kubectl('get', 'prometheus', '-o=yaml');
  using written = await stackCommand(['values', ...options], `${object}---\n${JSON.stringify(values)}`);
  const hasSecret = (await kubectl('get', 'secret/torchring-cluster', '--ignore-not-found')) !== '';
  for (const command of written.error.match(/^ {2}kubectl .*/gm) ?? [])
    if (!(hasSecret && command.includes('create secret'))) execSync(command, { timeout: 60_000 });
  await upgrade(values, `--values=${written.outputFile}`);
}

export async function createTrial(): Promise<void> {
  using written = await stackCommand(['trial'], await kubectl('get', 'statefulset', statefulSet, '-o=yaml'));
  await kubectlWith(written.out, 'create');
}
