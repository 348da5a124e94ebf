/** Serves the web UI. Its URLs are all relative, so it needs no knowledge of route prefixes or proxies. */

import type { FastifyInstance, FastifyReply } from 'fastify';
import { needs, plainError } from '../api/index.ts';
import { builtUiDirectory, readAsset, readIndexPage } from './ui_assets.ts';

/** The API that is served beside the pages. */
type Api = 'prometheus' | 'alertmanager';

const alertingPages = [
  'alerts',
  'alert',
  'silences',
  'notifications',
  'routing',
  'runbook',
  'audit',
  'alertmanager-discovery',
];
/** As in ui/src/app/routes.ts. */
const pagesOf: Readonly<Record<Api, readonly string[]>> = {
  alertmanager: alertingPages,
  prometheus: [
    ...alertingPages,
    'explore',
    'query',
    'graph',
    'dashboards',
    'tsdb-status',
    'query-activity',
    'usage',
    'rules',
    'slos',
    'alert-editor',
    'targets',
    'service-discovery',
    'push-groups',
    'senders',
    'cluster',
    'status',
    'config',
    'flags',
  ],
};

const contentSecurityPolicy = [
  "default-src 'self'",
  // The editor and the component library insert style elements.
  "style-src 'self' 'unsafe-inline'",
  "img-src 'self' data:",
  "object-src 'none'",
  "base-uri 'none'",
  "form-action 'self'",
  "frame-ancestors 'self'",
].join('; ');

const notBuiltText = (api: Api): string => `Torchring is running, but its web UI is not built.
Run "npm run build:ui" in the installation directory, then reload this page.

API:      ${api === 'prometheus' ? '/api/v1/query, /api/v1/targets, /api/v1/cluster' : '/api/v2/alerts, /api/v2/silences'}, ...
Metrics:  /metrics
Health:   /-/healthy, /-/ready
`;

/** Relative URLs resolve correctly only if the root ends with a slash and the other pages do not. */
function canonicalLocation(url: string, page: string): string | undefined {
  const [path = ''] = url.split('?');
  const search = url.slice(path.length);
  if (page !== '') return path.endsWith('/') ? `../${page}${search}` : undefined;
  return path.endsWith('/') ? undefined : `.${path.slice(path.lastIndexOf('/'))}/${search}`;
}

function sendPage(reply: FastifyReply, html: string, api: Api): FastifyReply {
  // A policy from --web.config.file takes precedence.
  if (!reply.hasHeader('content-security-policy'))
    reply.header('content-security-policy', contentSecurityPolicy);
  return reply
    .headers({ 'cache-control': 'no-cache', 'x-content-type-options': 'nosniff' })
    .type('text/html; charset=utf-8')
    .send(html.replace('data-api="prometheus"', `data-api="${api}"`));
}

/** `/d/UID` is one level deeper than the other pages. Grafana's links add the title as a further segment. */
function registerDashboardPages(app: FastifyInstance, directory: string): void {
  for (const route of ['/d/:uid', '/d/:uid/:title']) {
    app.get<{ Params: { uid: string; title?: string } }>(
      route,
      needs.nothing,
      async ({ url, params }, reply) => {
        const [path = ''] = url.split('?');
        const levels = Number(path.endsWith('/')) + Number(Boolean(params.title));
        const page = params.uid === '' ? 'dashboards' : encodeURIComponent(params.uid);
        if (levels > 0) return reply.redirect('../'.repeat(levels) + page + url.slice(path.length));
        const html = await readIndexPage(directory);
        if (html === undefined)
          return reply.type('text/plain; charset=utf-8').send(notBuiltText('prometheus'));
        return sendPage(reply, html.replaceAll('="./', '="../'), 'prometheus');
      },
    );
  }
}

interface UiOptions {
  readonly directory?: string;
  /** The UID of the dashboard that `/` opens, or empty. */
  readonly homeDashboard?: string;
}

export function registerUi(app: FastifyInstance, api: Api, options: UiOptions = {}): void {
  const { directory = builtUiDirectory, homeDashboard = '' } = options;
  const home = homeDashboard === '' ? '/query' : `/d/${encodeURIComponent(homeDashboard)}`;
  if (api === 'prometheus') registerDashboardPages(app, directory);
  for (const page of ['', ...pagesOf[api]]) {
    app.get(`/${page}`, needs.nothing, async (request, reply) => {
      const html = await readIndexPage(directory);
      if (html === undefined) return reply.type('text/plain; charset=utf-8').send(notBuiltText(api));
      // Only browsers are redirected: health checks expect a 200 with or without the slash.
      const location = request.headers.accept?.includes('text/html')
        ? canonicalLocation(request.url, page)
        : undefined;
      if (location !== undefined) return reply.redirect(location);
      return sendPage(reply, html.replace('data-home="/query"', `data-home="${home}"`), api);
    });
  }
  app.get<{ Params: { name: string } }>('/assets/:name', needs.nothing, async (request, reply) => {
    const asset = await readAsset(directory, request.params.name, String(request.headers['accept-encoding']));
    if (asset === undefined) return plainError(reply, 404, '404 page not found');
    if (asset.encoding !== undefined) reply.header('content-encoding', asset.encoding);
    // File names contain a hash of the content.
    reply.headers({
      'cache-control': 'max-age=31536000, immutable',
      vary: 'Accept-Encoding',
      'x-content-type-options': 'nosniff',
    });
    return reply.type(asset.contentType).send(asset.body);
  });
}
