/** Three node processes that monitor the demo shop. This process plays its exporters and receivers. */

import { once } from 'node:events';
import { createServer, type IncomingMessage, type ServerResponse } from 'node:http';
import { json } from 'node:stream/consumers';
import { freePorts } from '../../../src/lib/base/testing/ports.ts';
import { until } from '../../../src/lib/base/testing/until.ts';
import { cluster } from '../../harness/api.ts';
import type { TestNode } from '../../harness/node.ts';
import { TestNodes } from '../../harness/nodes.ts';
import { demoExposition, demoFiles } from './demo_config.ts';
import { demoHistory } from './demo_history.ts';

interface Webhook {
  readonly receiver: string;
  readonly externalURL: string;
  readonly alerts: readonly { readonly generatorURL: string }[];
}

export interface DemoCluster {
  /** The first node's URL. */
  readonly url: string;
  readonly alertmanagerUrl: string;
  readonly nodes: readonly TestNode[];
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

/** With `hasFaults`, one rule and one receiver fail. */
export async function startDemoCluster({
  hasFaults = true,
}: {
  hasFaults?: boolean;
} = {}): Promise<DemoCluster> {
  const [companionPort = 0] = await freePorts(1);
  const processes = new TestNodes();
  const nodes = await processes.addCluster(3, (index) => ({
    flags: [
      `--node.zone=eu-west-1${'abc'[index]}`,
      `--alertmanager.config.file=${processes.directory}/alertmanager.yml`,
      `--cluster.secret-file=${processes.directory}/secret`,
      '--cluster.name=shop',
      '--web.enable-admin-api',
      // The faults would page after some minutes, in whichever test runs then.
      '--alerts.builtin.disable=all',
      '--enable-feature=exemplar-storage,native-histograms',
    ],
  }));
  const [{ url, alertmanagerAddress }] = nodes as [TestNode];
  const files = demoFiles(
    `127.0.0.1:${companionPort}`,
    nodes.map(({ address }) => address),
    hasFaults,
  );
  for (const [name, text] of Object.entries(files)) processes.file(name, text);
  const webhooks: Webhook[] = [];
  const companion = createServer((request, response) =>
    respond(request, response, webhooks).catch(() => response.destroy()),
  );
  await once(companion.listen(companionPort, '127.0.0.1'), 'listening');
  const close = async (): Promise<void> => {
    await processes.close();
    companion.close().closeAllConnections();
  };
  try {
    for (const node of nodes) node.start();
    await until('a leader is elected', async () => (await cluster(url)).leader ?? undefined);
    await writeHistory(url);
    const notification = await until('the on-call receiver is notified', async () =>
      webhooks.find(({ receiver }) => receiver === 'on-call'),
    );
    return { url, alertmanagerUrl: `http://${alertmanagerAddress}`, nodes, notification, close };
  } catch (cause) {
    const logs = processes.logs();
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
  return until('the history is written', async () => {
    const response = await fetch(`${url}/api/v1/write`, request);
    if (!response.ok) throw new Error(await response.text());
    return true;
  });
}
