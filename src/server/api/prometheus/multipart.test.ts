import assert from 'node:assert/strict';
import { test } from 'node:test';
import { prometheusServer, type Server } from '../testing/fake_backend.ts';

type Fields = readonly (readonly [name: string, value: string | Blob])[];

/** The status, and what the backend was asked. */
async function post(server: Server, path: string, body: FormData | URLSearchParams) {
  const encoded = new Response(body);
  const headers = { 'content-type': encoded.headers.get('content-type') ?? '' };
  const payload = Buffer.from(await encoded.arrayBuffer());
  const response = await server.app.inject({ method: 'POST', url: `/api/v1/${path}`, headers, payload });
  return {
    status: response.statusCode,
    body: response.body,
    calls: JSON.stringify(server.calls.splice(0)),
  };
}

function multipart(fields: Fields): FormData {
  const form = new FormData();
  for (const [name, value] of fields) form.append(name, value);
  return form;
}

test('a multipart form has the effect of a URL-encoded one on every route', async () => {
  const server = await prometheusServer();
  const fields: [string, string][] = [
    ['query', 'größe{a="b;c&d%+"}'],
    ['match[]', 'a'],
    ['match[]', 'b'],
    ...Object.entries({ start: '1', end: '9', step: '2', time: '5' }),
  ];
  const paths =
    'query query_range query_exemplars series labels format_query parse_query admin/tsdb/delete_series';
  for (const path of paths.split(' ')) {
    const expected = await post(server, path, new URLSearchParams(fields));
    assert.ok(expected.status < 300 && expected.calls !== '[]', `${path}: ${expected.body}`);
    assert.deepEqual(await post(server, path, multipart(fields)), expected, path);
  }
});

test('the query string comes before a multipart form, and files and malformed bodies are ignored', async () => {
  const server = await prometheusServer();
  const expected = await post(server, 'query?query=a&time=1', new URLSearchParams());
  assert.deepEqual(await post(server, 'query?query=a&time=1', multipart([['query', 'b']])), expected);
  assert.deepEqual(
    await post(server, 'query?query=a&time=1', multipart([['limit', new Blob(['x'])]])),
    expected,
  );
  const headers = { 'content-type': 'multipart/form-data; boundary=x' };
  const cut = await server.app.inject({
    method: 'POST',
    url: '/api/v1/query?query=a',
    headers,
    payload: '--x',
  });
  assert.equal(cut.statusCode, 200);
});

test('a multipart form has at most 10 MiB and 1,000 parts', async () => {
  const server = await prometheusServer();
  const status = async (fields: Fields): Promise<number> =>
    (await post(server, 'query?query=a', multipart(fields))).status;
  assert.equal(await status([['x', 'x'.repeat(9 * 2 ** 20)]]), 200);
  assert.equal(await status([['x', 'x'.repeat(10 * 2 ** 20)]]), 400);
  assert.equal(await status(Array(1000).fill(['x', ''])), 200);
  assert.equal(await status(Array(1001).fill(['x', ''])), 400);
});
