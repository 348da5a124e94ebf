/**
 * A local stand-in for every HTTP service that receivers call. It is also a proxy that terminates tunnels itself, so requests
 * to fixed addresses (PagerDuty v1, Pushover, Slack's API) never leave the machine.
 */
import { once } from 'node:events';
import { createServer, type IncomingHttpHeaders, type RequestListener } from 'node:http';
import { createServer as createTlsServer } from 'node:https';
import type { AddressInfo, Socket } from 'node:net';
import { text } from 'node:stream/consumers';
import type { TestContext } from 'node:test';
import { firstIdentity } from '../../../lib/http/testing/identities.ts';

export interface RecordedRequest {
  readonly method: string;
  readonly path: string;
  readonly headers: IncomingHttpHeaders;
  readonly body: string;
}

export interface Services {
  readonly url: string;
  readonly requests: RecordedRequest[];
  /** Overrides the successful response when it returns one. */
  respond?: (request: RecordedRequest) => Reply | undefined | Promise<Reply>;
}

type Reply = readonly [status: number, body: string | object, headers?: Readonly<Record<string, string>>];

function success({ path, body }: RecordedRequest, earlier: readonly RecordedRequest[]): Reply {
  if (path.endsWith('/redirect')) return [307, ''];
  if (path.includes('/sns'))
    return [
      200,
      '<PublishResponse><PublishResult><MessageId>1</MessageId></PublishResult></PublishResponse>',
    ];
  if (path.includes('/gettoken')) return [200, { access_token: 'wechat-token' }];
  if (path.includes('/message/send')) return [200, { errcode: 0 }];
  if (path.includes('/sendMessage')) return [200, { ok: true, result: { message_id: 1, chat: { id: 1 } } }];
  if (path.includes('/chat.')) return [200, { ok: true, success: true, ts: '1.2', channel: 'C1' }];
  if (path.endsWith('/transitions'))
    return [
      200,
      {
        transitions: [
          { id: '1', name: 'Reopen' },
          { id: '2', name: 'Close' },
        ],
      },
    ];
  if (!path.includes('/search')) return [200, 'ok'];
  const label = /ALERT\{\w+\}/.exec(body)?.[0] ?? '';
  const exists = earlier.some((each) => each.path.endsWith('/issue') && each.body.includes(label));
  const key = body.includes('resolutiondate is EMPTY') ? 'done' : 'new';
  return [200, { issues: exists ? [{ key: 'OPS-1', fields: { status: { statusCategory: { key } } } }] : [] }];
}

export async function startServices(context: Pick<TestContext, 'after'>): Promise<Services> {
  const handle: RequestListener = async (incoming, response) => {
    const { method = '', url: path = '', headers } = incoming;
    const request = { method, path, headers, body: await text(incoming).catch(() => '') };
    services.requests.push(request);
    const [status, body, more] = (await services.respond?.(request)) ?? success(request, services.requests);
    const isText = typeof body === 'string';
    response.writeHead(status, {
      'content-type': isText ? 'text/plain' : 'application/json',
      location: '/moved',
      ...more,
    });
    response.end(isText ? body : JSON.stringify(body));
  };
  const tunnel = createTlsServer(firstIdentity, handle);
  const sockets = new Set<Socket>();
  const server = createServer({ keepAliveTimeout: 600_000 }, handle)
    .on('connection', (socket) => sockets.add(socket))
    .on('connect', (_request, socket) => {
      socket.write('HTTP/1.1 200 OK\r\n\r\n');
      tunnel.emit('connection', socket);
    });
  await once(server.listen(0, '127.0.0.1'), 'listening');
  context.after(() => {
    server.close();
    for (const socket of sockets) socket.destroy();
  });
  const services: Services = {
    url: `http://127.0.0.1:${(server.address() as AddressInfo).port}`,
    requests: [],
  };
  return services;
}
