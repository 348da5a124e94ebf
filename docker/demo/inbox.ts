/**
 * The demo's webhook receiver, on port 8080. It shows notifications as a web page, as JSON at /notifications, and in its log.
 * While it runs, it also lists the demo's targets in a file: DNS discovery would drop a stopped shop instead of finding it
 * down, and static targets would be down without the demo. Usage: node inbox.ts TARGETS_FILE
 */
import { renameSync, rmSync, writeFileSync } from 'node:fs';
import { createServer, type IncomingMessage, type ServerResponse } from 'node:http';
import { json } from 'node:stream/consumers';

const notificationsMax = 200;
const bodyBytesMax = 1024 * 1024;

const shopUrl = 'http://shop:8080/';
const targets = [
  { targets: ['shop:8080'], labels: { job: 'shop' } },
  { targets: ['host:9100'], labels: { job: 'node' } },
  {
    targets: ['probe:9115'],
    labels: { job: 'shop-probe', instance: shopUrl, __metrics_path__: '/probe', __param_target: shopUrl },
  },
];

interface Webhook {
  readonly status: string;
  readonly commonLabels: Readonly<Record<string, string>>;
  readonly alerts: readonly { readonly annotations: Readonly<Record<string, string>> }[];
}

export interface Notification {
  readonly time: string;
  readonly status: string;
  readonly alertname: string;
  readonly summary: string;
}

const notifications: Notification[] = [];

function receive({ status, commonLabels, alerts }: Webhook): void {
  const time = new Date().toISOString();
  const alertname = commonLabels['alertname'] ?? '';
  const summary = alerts.map(({ annotations }) => annotations['summary'] ?? '').join(' ');
  notifications.push({ time, status, alertname, summary });
  if (notifications.length > notificationsMax) notifications.shift();
  process.stdout.write(`${time} ${status} ${alertname}: ${summary}\n`);
}

const escaped = (text: string): string =>
  String(text).replace(/[&<>"]/g, (sign) => `&#${sign.charCodeAt(0)};`);

function page(): string {
  const items = notifications
    .toReversed()
    .map(
      ({ time, status, alertname, summary }) =>
        `<li class="${escaped(status)}"><b>${escaped(alertname)}</b> is ${escaped(status)}<time>${time}</time><p>${escaped(summary)}</li>`,
    );
  const empty = '<p>No notifications yet. To get one, run <code>docker stop torchring-shop-1</code>.';
  return `<!doctype html><html lang="en"><meta charset="utf-8"><meta http-equiv="refresh" content="2">
<meta name="viewport" content="width=device-width"><title>Inbox (${items.length})</title>
<style>
  :root { color-scheme: light dark; font: 16px system-ui; max-width: 44rem; margin: 2rem auto; padding: 0 1rem }
  ul { padding: 0; list-style: none }
  li { border-left: 4px solid #2f9e44; margin: 1rem 0; padding: .25rem 1rem }
  .firing { border-color: #e03131 }
  time { float: right; opacity: .7 }
  li p { margin: .25rem 0 0 }
</style>
<h1>Inbox</h1>${items.length === 0 ? empty : `<ul>${items.join('')}</ul>`}`;
}

async function respond(request: IncomingMessage, response: ServerResponse): Promise<void> {
  if (request.method === 'POST' && request.url === '/hook') {
    if (!(Number(request.headers['content-length']) <= bodyBytesMax))
      throw new Error('Expected at most 1 MiB');
    receive((await json(request)) as Webhook);
    response.end();
  } else if (request.url === '/notifications') {
    response.setHeader('content-type', 'application/json').end(JSON.stringify(notifications));
  } else if (request.url === '/') response.setHeader('content-type', 'text/html').end(page());
  else response.writeHead(404).end();
}

createServer((request, response) => {
  respond(request, response).catch((error: unknown) =>
    response.writeHead(400, { 'content-type': 'text/plain' }).end(String(error)),
  );
}).listen(8080);

const targetsFile = process.argv[2] ?? '';
writeFileSync(`${targetsFile}.new`, JSON.stringify(targets));
renameSync(`${targetsFile}.new`, targetsFile);
process.on('SIGTERM', () => {
  rmSync(targetsFile, { force: true });
  process.exit(0);
});
