/** Microsoft's emulator of Azure Storage. `node test/compatibility/peers/azurite.ts` installs it into .cache, because it has 370 dependencies. */
import { execFileSync, spawn } from 'node:child_process';
import { existsSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { endProcess, freePorts } from '../../../src/lib/base/testing/peer.ts';
import { until } from '../../../src/lib/base/testing/until.ts';
import { firstIdentity } from '../../../src/lib/http/testing/identities.ts';
import { type Cleanup, testDirectory } from '../../harness/nodes.ts';

const home = join(import.meta.dirname, '../../../.cache/azurite');
const program = join(home, 'node_modules/azurite/dist/src/blob/main.js');

export const skipWithoutAzurite: string | false =
  !existsSync(program) && 'run "node test/compatibility/peers/azurite.ts" first';
export const azuriteAccount: Readonly<Record<'name' | 'key', string>> = {
  name: 'torchring',
  key: Buffer.from('a key for tests').toString('base64'),
};

/** Resolves with the account's endpoint. The certificate is `firstIdentity`, and tokens are checked without their signature. */
export async function startAzurite(context: Cleanup): Promise<string> {
  let stop = (): Promise<void> => Promise.resolve();
  context.after(() => stop());
  const [cwd, [port]] = [testDirectory(context), await freePorts(1)];
  for (const [name, pem] of Object.entries(firstIdentity)) writeFileSync(join(cwd, name), pem);
  const flags = `--blobHost 127.0.0.1 --blobPort ${port} --cert cert --key key --oauth basic`;
  const child = spawn(
    process.execPath,
    [program, ...flags.split(' '), '--inMemoryPersistence', '--disableTelemetry', '--silent'],
    {
      cwd,
      env: { AZURITE_ACCOUNTS: `${azuriteAccount.name}:${azuriteAccount.key}` },
      stdio: ['ignore', 'pipe', 'inherit'],
    },
  );
  stop = () => endProcess(child, 'SIGKILL');
  let output = '';
  child.stdout.on('data', (chunk) => (output += chunk));
  await until(
    'Azurite listens',
    async () => output.includes('successfully listens') || child.exitCode !== null,
  );
  if (child.exitCode !== null) throw new Error(`Azurite did not start: ${output}`);
  return `https://127.0.0.1:${port}/${azuriteAccount.name}`;
}

if (import.meta.main && skipWithoutAzurite !== false)
  execFileSync('npm', ['install', '--ignore-scripts', '--no-audit', '--prefix', home, 'azurite@3.37.0'], {
    stdio: 'inherit',
    timeout: 600_000,
  });
