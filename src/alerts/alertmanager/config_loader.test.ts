import assert from 'node:assert/strict';
import { test } from 'node:test';
import { loadAlertmanagerConfig } from './config_loader.ts';
import { notifiersOf } from './receivers.ts';

const file = '/etc/am/alertmanager.yml';
const text = `
global:
  http_config:
    authorization: {credentials_file: token}
    tls_config: {ca_file: tls/ca.pem}
route: {receiver: ops}
receivers: [{name: ops, webhook_configs: [{url: 'http://localhost/'}]}]
`;

async function loadWith(...existing: string[]) {
  const readText = (path: string): Promise<string> =>
    [file, ...existing].includes(path) ? Promise.resolve(text) : Promise.reject(new Error('no such file'));
  const { config, warnings } = await loadAlertmanagerConfig({ file }, { readText, glob: async () => [] });
  const http = config.receivers.flatMap(notifiersOf)[0]?.config.httpConfig;
  return { paths: [http?.authorization?.credentialsFile, http?.tlsConfig.caFile], warnings };
}

test("relative paths start at the file's directory, also if the file is only in the working directory", async () => {
  assert.deepEqual(await loadWith('token'), {
    paths: ['/etc/am/token', '/etc/am/tls/ca.pem'],
    warnings: [],
  });
});
