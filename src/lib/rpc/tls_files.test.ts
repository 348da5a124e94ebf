import assert from 'node:assert/strict';
import { copyFileSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { test } from 'node:test';
import { type Clock, silentLogger } from '../base/index.ts';
import { TlsFileWatch } from './tls_files.ts';

const certificates = join(import.meta.dirname, '../../server/web/testing/tls');

test('renewed certificates are applied once they are complete, and unusable ones are ignored', async (context) => {
  const folder = mkdtempSync(join(tmpdir(), 'torchring-tls-'));
  context.after(() => rmSync(folder, { recursive: true }));
  const put = (from: string, to: string): void => copyFileSync(join(certificates, from), join(folder, to));
  put('ca.pem', 'ca.pem');
  put('server.pem', 'node.pem');
  put('server.key', 'node.key');
  const files = {
    caFile: join(folder, 'ca.pem'),
    certFile: join(folder, 'node.pem'),
    keyFile: join(folder, 'node.key'),
  };
  let look: (() => void) | undefined;
  const scheduled: (() => void)[] = [];
  const clock: Clock = {
    nowMs: () => 0,
    monotonicMs: () => 0,
    after: (_, run) => {
      look = run;
      for (const hear of scheduled.splice(0)) hear();
      return { cancel: () => (look = undefined) };
    },
  };
  /** Waits for one check, until the next is scheduled. */
  const looked = (): Promise<void> =>
    new Promise((resolve) => {
      scheduled.push(resolve);
      look?.();
    });
  const watch = await TlsFileWatch.open(files, { clock, log: silentLogger });
  const told: string[] = [];
  watch.addIdentityCertificateListener((update) => told.push(String(update?.certificate)));
  await looked();
  put('server-2.pem', 'node.pem');
  await looked();
  assert.equal(told.length, 1, 'the key is still that of the old one');
  put('server-2.key', 'node.key');
  await looked();
  writeFileSync(files.certFile, 'nonsense');
  await looked();
  const expected = ['server.pem', 'server-2.pem'].map((name) =>
    readFileSync(join(certificates, name), 'utf8'),
  );
  assert.deepEqual(told, expected);
  watch.stop();
  assert.equal(look, undefined);
  await assert.rejects(TlsFileWatch.open(files, { clock, log: silentLogger }), /PEM|no start line/i);
});
