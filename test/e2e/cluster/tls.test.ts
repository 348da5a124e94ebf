/** CI also runs this file on the newest Node.js, which refuses what older ones only call deprecated. */
import assert from 'node:assert/strict';
import { join } from 'node:path';
import { test } from 'node:test';
import { freePorts } from '../../../src/lib/base/testing/ports.ts';
import { query } from '../../harness/api.ts';
import { memberFlags, TestNodes } from '../../harness/nodes.ts';
import { writeOverDirectStream } from './direct_stream.ts';

const file = (name: string): string => join(import.meta.dirname, '../../../src/server/web/testing/tls', name);

test('a mutual-TLS cluster forms by IP address, also with an IP address as the server name', async (context) => {
  const nodes = new TestNodes(context);
  const addresses = (await freePorts(2)).map((port) => `127.0.0.1:${port}`);
  const flags = (index: number): string[] => [
    ...memberFlags(addresses, index),
    `--cluster.tls-ca-file=${file('ca.pem')}`,
    `--cluster.tls-cert-file=${file('server.pem')}`,
    `--cluster.tls-key-file=${file('server.key')}`,
  ];
  const a = await nodes.start({ name: 'a', flags: flags(0) });
  const b = await nodes.start({ name: 'b', flags: [...flags(1), '--cluster.tls-server-name=127.0.0.1'] });
  await Promise.all([a.replicated(2), b.replicated(2)]);
  for (const node of [a, b]) await writeOverDirectStream(node);
  assert.equal((await query(b.url, 'ledger')).data.result.length, 12);
  assert.deepEqual(
    [...a.logLines(), ...b.logLines()].filter((line) => /DeprecationWarning|ServerName/.test(line)),
    [],
  );
});
