import assert from 'node:assert/strict';
import { once } from 'node:events';
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { createServer } from 'node:http';
import type { AddressInfo } from 'node:net';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import test from 'node:test';
import { pino } from 'pino';
import { systemClock } from '../../lib/base/index.ts';
import { until } from '../../lib/base/testing/until.ts';
import { createLookup } from '../../lib/http/index.ts';
import { batchOf } from '../../storage/tsdb/testing/fixtures.ts';
import { Endpoint } from '../endpoint.ts';
import { TestReceiver } from '../testing/receiver.ts';
import { TestNode, writeConfig } from '../testing/world.ts';

test('round_robin_dns spreads connections over the addresses of a name, and skips one that refuses', async (context) => {
  const reached = new Set<string | undefined>();
  let port = 0;
  for (const address of ['127.0.0.1', '127.0.0.2']) {
    const server = createServer((request, response) => {
      reached.add(request.socket.localAddress);
      response.writeHead(204, { connection: 'close' }).end();
    }).listen(port, address);
    context.after(() => server.close());
    await once(server, 'listening');
    ({ port } = server.address() as AddressInfo);
  }
  const directory = mkdtempSync(join(tmpdir(), 'torchring-test-'));
  context.after(() => rmSync(directory, { recursive: true }));
  const files = {
    hosts: join(directory, 'hosts'),
    nsswitch: join(directory, 'nsswitch'),
    resolvConf: join(directory, 'resolv'),
  };
  writeFileSync(files.hosts, '127.0.0.1 receiver.test\n127.0.0.2 receiver.test\n127.0.0.3 receiver.test\n');
  writeFileSync(files.nsswitch, 'hosts: files\n');
  writeFileSync(files.resolvConf, 'nameserver 127.0.0.1\n');
  const lookup = createLookup(files, () => assert.fail('the system resolver was asked'));
  for (const round_robin_dns of [false, true]) {
    const config = writeConfig(`http://receiver.test:${port}/`, { round_robin_dns });
    const endpoint = new Endpoint(config, { clock: systemClock, version: '1', lookup });
    context.after(() => endpoint.close());
    for (let i = 0; i < 40; i++) await endpoint.post(new Uint8Array(), {}, () => undefined, context.signal);
    assert.equal(reached.size, round_robin_dns ? 2 : 1);
  }
});

for (const [failed_request_logging, level, count] of [
  [true, 'debug', 2],
  [true, 'info', 0],
  [false, 'debug', 0],
] as const)
  test(`failed_request_logging: ${failed_request_logging} logs ${count} requests at level ${level}`, async (context) => {
    const receiver = await TestReceiver.start(context);
    const lines: string[] = [];
    const log = pino({ level }, { write: (line) => void (line.includes('"req"') && lines.push(line)) });
    const fields = { failed_request_logging, protobuf_message: 'io.prometheus.write.v2.Request' };
    const node = (await TestNode.start(context, writeConfig(receiver.url, fields), { log })).own();
    const statuses = [503, 403];
    receiver.intercept = (response) =>
      statuses.length > 0 && response.writeHead(statuses.shift() ?? 0).end('no');
    for (const name of ['refused', 'accepted']) {
      await node.append(batchOf([{ __name__: name }, Date.now(), 1]));
      await until('the batch is done', async () => (await node.metric('samples_pending')) === 0);
    }
    assert.equal(receiver.count, 1);
    assert.equal(lines.length, count);
    for (const [at, line] of lines.entries()) {
      const { req, err } = JSON.parse(line);
      assert.ok(req.symbols.includes('refused'));
      assert.match(err, at === 0 ? /503/ : /403/);
    }
  });
