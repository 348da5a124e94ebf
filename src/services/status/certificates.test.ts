import assert from 'node:assert/strict';
import { X509Certificate } from 'node:crypto';
import { readFileSync } from 'node:fs';
import { test } from 'node:test';
import { Problems, Registry, systemClock } from '../../lib/base/index.ts';
import { CertificateWatch } from './certificates.ts';

const dayMs = 86_400_000;
const pem = (name: string): string =>
  readFileSync(new URL(`../../server/web/testing/tls/${name}.pem`, import.meta.url), 'utf8');
const endOf = (name: string): number => new X509Certificate(pem(name)).validToDate.getTime();

test('a certificate and its issuer warn before they expire, and are errors until they are renewed', async (context) => {
  let [nowMs, name] = [0, 'expired'];
  const registry = new Registry();
  const clock = Object.assign(Object.create(systemClock), { nowMs: () => nowMs });
  const read = async () => ({ cert: pem(name), ca: pem('expired') + pem('ca') });
  const watch = new CertificateWatch(() => [{ use: 'cluster', source: 'tls.crt', read }], {
    clock,
    registry,
  });
  context.after(watch.stop);
  const problems = async (file: string, atMs: number): Promise<string[]> => {
    [name, nowMs] = [file, atMs];
    await watch.check();
    return Problems.of(registry)
      .list()
      .map(({ severity, message }) => `${severity} ${/CN=([^)]+)/.exec(message)?.[1]}`);
  };
  // It was valid for ten days.
  assert.deepEqual(await problems('expired', endOf('expired') - 3 * dayMs), []);
  assert.deepEqual(await problems('expired', endOf('expired') - dayMs), ['warning expired']);
  assert.deepEqual(await problems('unreadable', endOf('expired') + 1), ['error expired']);
  assert.deepEqual(await problems('server', endOf('ca') - 31 * dayMs), []);
  assert.deepEqual(await problems('server', endOf('ca') - 29 * dayMs), [
    'warning server',
    'warning Torchring test CA',
  ]);
});
