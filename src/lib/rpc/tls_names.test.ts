import assert from 'node:assert/strict';
import { X509Certificate } from 'node:crypto';
import { readFileSync } from 'node:fs';
import { isIP } from 'node:net';
import { join } from 'node:path';
import { test } from 'node:test';
import { hostOfServerName, serverNameOf } from '../base/index.ts';
import { addressInCertificate, peerNameCheck } from './tls_names.ts';

const certFile = join(import.meta.dirname, '../../server/web/testing/tls/dns-only.pem');
const files = { certFile, caFile: certFile, keyFile: '' };

test("a certificate must carry the dialled name, or a seed's name when an IP address is dialled", () => {
  const certificate = new X509Certificate(readFileSync(certFile)).toLegacyObject();
  const accepts = (host: string, seedHosts: string[]): boolean =>
    peerNameCheck({ ...files, seeds: seedHosts.map((seed) => `${seed}:1`) })(host, certificate) === undefined;
  assert.equal(accepts('localhost', []), true);
  assert.equal(accepts('127.0.0.1', ['localhost']), true);
  assert.equal(accepts('127.0.0.1', ['other.test', '127.0.0.1']), false);
  assert.equal(accepts('other.test', ['localhost']), false);
});

test('a node advertises a name from its certificate only if that resolves to its own address', async () => {
  assert.equal(await addressInCertificate('127.0.0.1:1', files), 'localhost:1');
  assert.equal(
    await addressInCertificate('127.0.0.1:1', { ...files, seeds: ['localhost:1'] }),
    '127.0.0.1:1',
  );
  assert.equal(await addressInCertificate('127.0.0.9:1', files), '127.0.0.9:1');
});

test('an IP address is never the server name, and is still what the certificate must carry', () => {
  for (const host of ['10.0.0.1', '::1', '2001:db8::7', '::ffff:10.0.0.1', 'box.example']) {
    assert.equal(isIP(serverNameOf(host)), 0);
    assert.equal(hostOfServerName(serverNameOf(host)), host);
  }
  const certificate = new X509Certificate(readFileSync(join(certFile, '../server.pem'))).toLegacyObject();
  assert.equal(peerNameCheck(files)(serverNameOf('127.0.0.1'), certificate), undefined);
  assert.match(String(peerNameCheck(files)(serverNameOf('127.0.0.2'), certificate)), /127\.0\.0\.2 is not/);
});
