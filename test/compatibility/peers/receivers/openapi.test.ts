/** Holds the responses against the OpenAPI file of the Alertmanager checkout in TORCHRING_CONFIG_CASES_DIR. */
import assert from 'node:assert/strict';
import { existsSync, readFileSync } from 'node:fs';
import { delimiter, join } from 'node:path';
import { test } from 'node:test';
import { parse } from 'yaml';
import { until } from '../../../../src/lib/base/testing/until.ts';
import { problemsOf, type Schema } from '../json_schema.ts';
import { startSide } from './pair.ts';

const file = (process.env['TORCHRING_CONFIG_CASES_DIR'] ?? '')
  .split(delimiter)
  .map((directory) => join(directory, 'api/v2/openapi.yaml'))
  .find(existsSync);
const skip =
  file === undefined && 'third-party cases: add a checkout of Alertmanager to TORCHRING_CONFIG_CASES_DIR';

interface Spec {
  readonly paths: Record<string, Record<string, { readonly responses?: Record<string, Schema> }>>;
  readonly definitions: Record<string, Schema>;
  readonly responses: Record<string, Schema>;
}

const config = `route: {receiver: a, group_wait: 1h, routes: [{receiver: b, matchers: [id=2], labels: {team: x}}]}
receivers: [{name: a}, {name: b, labels: {owner: x}}]`;
const silence = {
  matchers: [{ name: 'id', value: '2', isRegex: false }],
  startsAt: '2020-01-04T00:00:00Z',
  endsAt: '2999-01-01T00:00:00Z',
  createdBy: 'test',
  comment: '',
};

test("every operation's responses fit Alertmanager's OpenAPI file", { skip }, async (context) => {
  const spec: Spec = parse(readFileSync(file ?? '', 'utf8'));
  const side = await startSide(context, 'ours', () => ({ 'alertmanager.yml': config }));
  const problems: string[] = [];
  const called = new Set<string>();
  const call = async (method: string, path: string, status: number, body?: unknown) => {
    const url = new URL(`alertmanager/api/v2${path}`, side.metricsUrl);
    const response = await (method === 'delete' ? fetch(url, { method }) : side.api(path.slice(1), body));
    const text = await response.text();
    assert.equal(response.status, status, `${method} ${path}: ${text}`);
    const template = path.replace(/\?.*/, '').replace(/(?<=^\/silence\/).*/, '{silenceID}');
    called.add(`${method} ${template}`);
    const schema = spec.paths[template]?.[method]?.responses?.[status] ?? assert.fail(`${status} of ${path}`);
    const value = text === '' ? undefined : JSON.parse(text);
    problems.push(...problemsOf(spec, schema, value, `${method} ${path}`));
    return value;
  };
  const alerts = [{ labels: { id: '1' } }, { labels: { id: '2' }, generatorURL: 'http://example.test/' }];
  await call('post', '/alerts', 200, alerts);
  await call('post', '/alerts', 400, [{ labels: {} }]);
  await call('post', '/silences', 200, { ...silence, annotations: { ticket: '1' } });
  await call('post', '/silences', 400, { ...silence, endsAt: silence.startsAt });
  const unknownId = '00000000-0000-0000-0000-000000000000';
  await call('post', '/silences', 404, { ...silence, id: unknownId });
  const { silenceID } = await call('post', '/silences', 200, silence);
  for (const method of ['delete', 'get']) {
    await call(method, `/silence/${silenceID}`, 200);
    await call(method, `/silence/${unknownId}`, 404);
  }
  await until('the alerts are grouped', async () => (await call('get', '/alerts/groups', 200)).length === 2);
  for (const path of ['/status', '/receivers', '/alerts', '/silences']) await call('get', path, 200);
  for (const path of ['/alerts', '/alerts/groups', '/silences']) await call('get', `${path}?filter={`, 400);
  await call('get', '/receivers?receiver_matchers={', 400);

  assert.deepEqual(problems, []);
  const operations = Object.entries(spec.paths).flatMap(([path, methods]) =>
    Object.keys(methods).flatMap((method) => (method === 'parameters' ? [] : `${method} ${path}`)),
  );
  assert.deepEqual([...called].sort(), operations.sort());
});
