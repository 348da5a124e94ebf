import assert from 'node:assert/strict';
import { spawnSync } from 'node:child_process';
import { writeFileSync } from 'node:fs';
import { createServer } from 'node:net';
import { test } from 'node:test';
import { firstIdentity } from '../../../../src/lib/http/testing/identities.ts';
import { currentProgram } from '../../../harness/node.ts';
import { skipWithoutPeers as skip } from '../programs.ts';
import {
  assertNoNewLint,
  differences,
  listenOnLoopback,
  scrape,
  startExporter,
  startPair,
  writeFiles,
} from './harness.ts';
import { startTargets } from './targets.ts';

type Case = readonly [prober: string, target: string, success: 0 | 1, settings?: object];

const trusted = { tls_config: { ca: firstIdentity.cert } };
const question = (type: string, more = {}) => ({ query_name: 'target.test', query_type: type, ...more });
const startTls = [
  { expect: '^220 mail-(\\d)$', send: 'STARTTLS $1', labels: [{ name: 'id', value: '$1' }] },
  { expect: '^220 ready' },
  { starttls: true },
  { expect: '^250' },
];
const post = {
  method: 'POST',
  body: 'data',
  headers: { Host: 'target.test' },
  basic_auth: { username: 'a', password: 'b' },
  fail_if_body_not_matches_regexp: ['^POST target.test Basic YTpi data$'],
};

const casesFor = ({ http, https, closed, ...at }: Awaited<ReturnType<typeof startTargets>>): Case[] => [
  ['http', http, 1],
  ['http', http, 1, { method: 'HEAD' }],
  ['http', `${http}/204`, 1],
  ['http', `${http}/500`, 0],
  ['http', `${http}/404`, 1, { valid_status_codes: [404] }],
  ['http', `${http}/login`, 1],
  ['http', `${http}/login`, 0, { follow_redirects: false }],
  ['http', `${http}/moved`, 1, { follow_redirects: false, valid_status_codes: [302] }],
  ['http', `${http}/two-lengths`, 1],
  ['http', `${http}/blank-in-name`, 1],
  ['http', `${http}/identity`, 0],
  ['http', `${http}/loop`, 0],
  ['http', `${http}/hang`, 0],
  ['http', `${http}/reset`, 0],
  ['http', `${http}/echo`, 1, post],
  ['http', `${http}/gzip`, 1, { compression: 'gzip', fail_if_body_not_matches_regexp: ['(?i)HELLO'] }],
  ['http', `${http}/gzip`, 0, { compression: 'gzip', body_size_limit: '100B' }],
  ['http', http, 0, { fail_if_body_matches_regexp: ['ell'] }],
  ['http', http, 0, { fail_if_header_matches: [{ header: 'Last-Modified', regexp: 'Nov' }] }],
  ['http', http, 1, { fail_if_header_not_matches: [{ header: 'X', regexp: 'y', allow_missing: true }] }],
  ['http', http, 0, { fail_if_not_ssl: true }],
  ['http', http, 0, { valid_http_versions: ['HTTP/2.0'] }],
  ['http', http, 0, { ip_protocol_fallback: false }],
  ['http', closed, 0],
  ['http', closed, 1, { proxy_url: `http://${http}` }],
  ['http', `https://${https}`, 1, trusted],
  ['http', `https://${https}`, 0],
  ['http', `https://${https}`, 0, { ...trusted, headers: { Host: 'other.test' } }],
  ['http', `https://${https}`, 1, { enable_http2: false, tls_config: { insecure_skip_verify: true } }],
  ['http', `${http}/to/https://${https}`, 1, trusted],
  ['tcp', http, 1],
  ['tcp', closed, 0],
  ['tcp', https, 1, { tls: true, ...trusted }],
  ['tcp', https, 0, { tls: true }],
  ['tcp', at.mail, 1, { query_response: startTls, ...trusted }],
  ['tcp', at.banner, 0, { query_response: [{ expect: '^220' }] }],
  ['tcp', at.banner, 1, { query_response: [{ expect_bytes: 'SSH' }] }],
  ['tcp', at.banner, 0, { query_response: [{ expect_bytes: 'FTP' }] }],
  ['dns', at.dns, 1, question('SOA')],
  ['dns', at.dns, 0, question('TXT')],
  ['dns', at.dns, 1, question('TXT', { valid_rcodes: ['NXDOMAIN'] })],
  ['dns', at.dns, 0, question('A', { validate_answer_rrs: { fail_if_matches_regexp: ['127'] } })],
  [
    'dns',
    at.dns,
    1,
    question('MX', {
      validate_answer_rrs: { fail_if_not_matches_regexp: ['^target.test.\t60\tIN\tMX\t10 target.test.$'] },
    }),
  ],
  ['dns', at.dnsTcp, 1, question('A', { transport_protocol: 'tcp' })],
  ['dns', closed, 0, question('A')],
  ['grpc', at.grpc, 1],
  ['grpc', at.grpc, 0, { service: 'sick' }],
  ['grpc', at.grpc, 0, { service: 'missing' }],
  ['grpc', at.grpcTls, 1, { tls: true, ...trusted }],
  ['grpc', closed, 0],
];

test('probes give the same samples as blackbox_exporter', { skip }, async (context) => {
  const cases = casesFor(await startTargets(context));
  const modules = cases.map(([prober, target, , settings = {}], index) => [
    `m${index}`,
    { prober, timeout: target.endsWith('/hang') ? '1s' : '30s', [prober]: settings },
  ]);
  const directory = writeFiles(context, {
    'blackbox.yml': JSON.stringify({ modules: Object.fromEntries(modules) }),
  });
  const [ours, real] = await startPair(context, 'blackbox', [`--config.file=${directory}/blackbox.yml`]);
  const found: string[] = [];
  const linted = new Set<string>();
  for (const [index, [prober, target, success]] of cases.entries()) {
    const path = `/probe?${new URLSearchParams({ module: `m${index}`, target })}`;
    const [actual, expected] = await Promise.all([scrape(ours.url + path), scrape(real.url + path)]);
    const lines = differences(actual, expected, () => true, /duration|lookup_time/);
    if (actual.values.get('probe_success') !== success) lines.push(`probe_success is not ${success}`);
    found.push(...lines.map((line) => `${index} ${prober} ${target}: ${line}`));
    if (!linted.has(prober)) await assertNoNewLint(actual, expected);
    linted.add(prober);
  }
  assert.equal(found.join('\n'), '');
});

test('debug output explains a failure, and a bad reload keeps the configuration', async (context) => {
  const { http } = await startTargets(context);
  const config = (settings: string): string =>
    `modules:\n  http_2xx:\n    prober: http\n    http: { ${settings} }\n`;
  const file = `${writeFiles(context, { 'blackbox.yml': config('bearer_token: hunter2') })}/blackbox.yml`;
  const { url } = await startExporter(context, 'ours', 'blackbox', [`--config.file=${file}`]);
  const reload = (settings: string): Promise<Response> => {
    writeFileSync(file, config(settings));
    return fetch(`${url}/-/reload`, { method: 'POST' });
  };
  assert.match(await (await reload('enable_http9: true')).text(), /blackbox.yml.*4.*enable_http9/s);
  assert.equal(
    (await scrape(`${url}/metrics`)).values.get('blackbox_exporter_config_last_reload_successful'),
    0,
  );
  const probe = `${url}/probe?target=${http}/500`;
  assert.match(
    (await scrape(`${probe}&debug=true`)).text,
    /invalid HTTP status 500.*probe_success 0.*bearer_token: <secret>/s,
  );
  assert.equal((await reload('valid_status_codes: [500]')).status, 200);
  const { values } = await scrape(probe);
  assert.equal(values.get('probe_success'), 1);
  assert.ok(Number(values.get('probe_http_duration_seconds{phase="processing"}')) > 0);
  for (const bad of [`${url}/probe`, `${probe}&module=other`]) assert.equal((await fetch(bad)).status, 400);
});

test('an unsupported module fails only its own probes, and is named at the start', async (context) => {
  const { http } = await startTargets(context);
  const echo = await listenOnLoopback(
    context,
    createServer((socket) => socket.on('data', (data) => socket.write(`${data.length}\n`))),
  );
  const unsupported = {
    enable_http3: { prober: 'http', http: { enable_http3: true, valid_http_versions: ['HTTP/3.0'] } },
    matches_cel: { prober: 'http', http: { fail_if_body_json_matches_cel: 'true' } },
    check_revoked: { prober: 'tcp', tcp: { tls: true, check_revoked: true } },
    HTTPS: { prober: 'dns', dns: { query_name: 'target.test', query_type: 'HTTPS' } },
    websocket: { prober: 'websocket', websocket: { http_config: { bearer_token: 'hunter2' } } },
    unix: { prober: 'unix' },
  };
  const modules = {
    ...unsupported,
    http_2xx: { prober: 'http', http: { enable_http3: false } },
    bare: {
      prober: 'tcp',
      tcp: { query_response: [{ send: 'abc', skip_newline_on_send: true }, { expect_bytes: '3' }] },
    },
  };
  const flag = `--config.file=${writeFiles(context, { 'b.yml': JSON.stringify({ modules }) })}/b.yml`;
  const { url } = await startExporter(context, 'ours', 'blackbox', [flag]);
  const { stderr } = spawnSync(
    process.execPath,
    [currentProgram, 'exporter', 'blackbox', flag, '--config.check'],
    { encoding: 'utf8' },
  );
  assert.deepEqual(
    Array.from(stderr.matchAll(/WARN.*will fail" module=(\w+)/g), ([, name]) => name),
    Object.keys(unsupported),
  );
  for (const name of Object.keys(unsupported)) {
    const { text } = await scrape(`${url}/probe?module=${name}&target=${http}&debug=true`);
    assert.match(text, new RegExp(`${name}.* is not supported.*probe_success 0`, 's'));
    assert.doesNotMatch(text, /hunter2/);
  }
  for (const query of [`target=${http}`, `module=bare&target=${echo}`])
    assert.equal((await scrape(`${url}/probe?${query}`)).values.get('probe_success'), 1, query);
});
