/** Three node processes that monitor the demo shop. This process plays its exporters and receivers. */
import { once } from 'node:events';
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { createServer, type IncomingMessage, type ServerResponse } from 'node:http';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { json } from 'node:stream/consumers';
import { fileURLToPath } from 'node:url';
import { cluster, until } from '../scenario/api.ts';
import { Child, freePorts } from '../scenario/child.ts';
import { demoExposition, demoFiles } from './demo_config.ts';
import { demoHistory } from './demo_history.ts';

const program = fileURLToPath(new URL('../../bin/torchring', import.meta.url));
const deadlineMs = 120_000;

interface Webhook {
  readonly receiver: string;
  readonly externalURL: string;
  readonly alerts: readonly { readonly generatorURL: string }[];
}

export interface DemoCluster {
  /** The first node's URL. */
  readonly url: string;
  readonly alertmanagerUrl: string;
  readonly nodes: readonly Child[];
  /** The first notification that the on-call receiver got. */
  readonly notification: Webhook;
  close(): Promise<void>;
}

async function respond(
  request: IncomingMessage,
  response: ServerResponse,
  webhooks: Webhook[],
): Promise<void> {
  const host = request.url?.split('?host=')[1];
  if (host !== undefined) {
    response
      .writeHead(host === 'cache-1' ? 503 : 200, { 'content-type': 'text/plain; version=0.0.4' })
      .end(demoExposition(host));
    return;
  }
  webhooks.push((await json(request)) as Webhook);
  response.writeHead(request.url === '/hook' ? 200 : 403).end();
}

export async function startDemoCluster(): Promise<DemoCluster> {
  const [companionPort = 0, ...ports] = await freePorts(10);
  const addresses = ports.map((port) => `127.0.0.1:${port}`);
  const [web, alertmanager, peers] = [addresses.slice(0, 3), addresses.slice(3, 6), addresses.slice(6)];
  const directory = mkdtempSync(join(tmpdir(), 'torchring-ui-'));
  for (const [name, text] of Object.entries(demoFiles(`127.0.0.1:${companionPort}`, web)))
    writeFileSync(join(directory, name), text);
  const webhooks: Webhook[] = [];
  const companion = createServer((request, response) =>
    respond(request, response, webhooks).catch(() => response.destroy()),
  );
  await once(companion.listen(companionPort, '127.0.0.1'), 'listening');
  const nodes = ['a', 'b', 'c'].map((zone, i) => {
    const id = `node-${i + 1}`;
    const flags = [
      `--node.id=${id}`,
      `--node.zone=eu-west-1${zone}`,
      `--config.file=${directory}/prometheus.yml`,
      `--alertmanager.config.file=${directory}/alertmanager.yml`,
      `--storage.tsdb.path=${directory}/${id}`,
      `--web.listen-address=${web[i]}`,
      `--alertmanager.listen-address=${alertmanager[i]}`,
      `--cluster.listen-address=${peers[i]}`,
      ...peers.toSpliced(i, 1).map((peer) => `--cluster.join=${peer}`),
      `--cluster.secret-file=${directory}/secret`,
      '--cluster.name=shop',
      '--cluster.expect=3',
      '--workers=1',
      '--web.enable-remote-write-receiver',
      '--web.enable-admin-api',
      '--enable-feature=exemplar-storage,native-histograms',
    ];
    return new Child(id, [program, 'node', ...flags], join(directory, `${id}.log`));
  });
  const close = async (): Promise<void> => {
    await Promise.all(nodes.map((node) => node.kill()));
    companion.close().closeAllConnections();
    rmSync(directory, { recursive: true, force: true });
  };
  try {
    for (const node of nodes) node.start();
    const url = `http://${web[0]}`;
    await until('a leader is elected', deadlineMs, async () => (await cluster(url)).leader ?? undefined);
    await writeHistory(url);
    const notification = await until('the on-call receiver is notified', deadlineMs, async () =>
      webhooks.find(({ receiver }) => receiver === 'on-call'),
    );
    return { url, alertmanagerUrl: `http://${alertmanager[0]}`, nodes, notification, close };
  } catch (cause) {
    const logs = nodes.map((node) => node.logTail()).join('\n');
    await close();
    throw new Error(`the demo cluster did not start\n${logs}`, { cause });
  }
}

function writeHistory(url: string): Promise<boolean> {
  const request = {
    method: 'POST',
    body: demoHistory(Date.now()),
    headers: { 'content-type': 'application/x-protobuf', 'content-encoding': 'snappy' },
  };
  return until('the history is written', deadlineMs, async () => {
    const response = await fetch(`${url}/api/v1/write`, request);
    if (!response.ok) throw new Error(await response.text());
    return true;
  });
}
