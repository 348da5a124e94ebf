/** CI also runs this file on the newest Node.js, which refuses what older ones only call deprecated. */
import assert from 'node:assert/strict';
import { readFileSync } from 'node:fs';
import { get as httpsGet } from 'node:https';
import { join } from 'node:path';
import { text as bodyText } from 'node:stream/consumers';
import { test } from 'node:test';
import { freePorts } from '../../../src/lib/base/testing/ports.ts';
import { until } from '../../../src/lib/base/testing/until.ts';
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

test('a node that cannot join names each expired certificate', async (context) => {
  const nodes = new TestNodes(context);
  const addresses = (await freePorts(2)).map((port) => `127.0.0.1:${port}`);
  const [cert, key] = [file('expired.pem'), file('server.key')];
  const files = { cert_file: cert, key_file: key };
  const inline = { cert: readFileSync(cert, 'utf8'), key_file: key };
  const kubeconfig = (name: string, user: object): string =>
    nodes.file(
      name,
      JSON.stringify({
        'current-context': 'c',
        contexts: [{ name: 'c', context: { cluster: 'k', user: 'u' } }],
        clusters: [{ name: 'k', cluster: { server: `https://${addresses[1]}` } }],
        users: [{ name: 'u', user }],
      }),
    );
  const ofJob = kubeconfig('job.kubeconfig', { 'client-certificate-data': btoa(inline.cert) });
  const ofFlag = kubeconfig('flag.kubeconfig', { 'client-certificate': cert });
  const jobs = [
    { job_name: 'j', tls_config: inline },
    { job_name: 'pods', kubernetes_sd_configs: [{ role: 'pod', kubeconfig_file: ofJob }] },
  ];
  nodes.file('prometheus.yml', JSON.stringify({ scrape_configs: jobs }));
  const hook = { url: `https://${addresses[1]}/`, http_config: { tls_config: files } };
  const routing = { route: { receiver: 'r' }, receivers: [{ name: 'r', webhook_configs: [hook] }] };
  const web = nodes.file('web.yml', JSON.stringify({ tls_server_config: files }));
  const flags = [
    ...memberFlags(addresses, 0),
    `--alertmanager.config.file=${nodes.file('alertmanager.yml', JSON.stringify(routing))}`,
    `--web.config.file=${web}`,
    `--kubernetes.kubeconfig=${ofFlag}`,
    `--cluster.tls-ca-file=${cert}`,
    `--cluster.tls-cert-file=${cert}`,
    `--cluster.tls-key-file=${key}`,
  ];
  const { address } = await nodes.start({ name: 'a', flags });
  const get = (path: string): Promise<string> =>
    new Promise((resolve, reject) => {
      const options = { agent: false, rejectUnauthorized: false };
      httpsGet(`https://${address}${path}`, options, (response) => resolve(bodyText(response))).on(
        'error',
        reject,
      );
    });
  const status = await until('the status names them', async () => {
    const text = await get('/api/v1/cluster').catch(() => '');
    return text.includes('certificate_expired') ? text : undefined;
  });
  const metrics = await get('/metrics');
  for (const [use, source] of [
    ['cluster', cert],
    ['web', web],
    ['client', cert],
    ['client', ofJob],
    ['client', ofFlag],
    ['client', 'prometheus j #1'],
  ]) {
    assert.ok(status.includes(`The ${use} certificate of ${source} expired at 2020-01-11`), status);
    assert.ok(metrics.includes(`expiry_timestamp_seconds{use="${use}",source="${source}"} 1578700800`), use);
  }
});
