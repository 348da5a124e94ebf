/** For every route, what a member of one team may get from it. `two_teams.test.ts` checks each verdict on real nodes. */
import { encodeReadRequest } from '../../../src/formats/remote/index.ts';
import { Matcher } from '../../../src/lib/model/index.ts';
import type { DeclaredRoute } from './routes.ts';
import { stores, type Team, type TeamRequest } from './team_data.ts';

export interface Verdict {
  /**
   * `read`: shows the caller's data, and no other team's. `change`: works on the caller's data, and has no effect on
   * another team's. `common`: shows no other team's data. `open`: shows no data without a credential. `refused`: 403.
   */
  readonly kind: 'read' | 'change' | 'common' | 'open' | 'refused';
  /** A request for the data of that team. It does not name the team's word, which a response might repeat. */
  readonly request: (team: Team) => TeamRequest;
}

const verdict =
  (kind: Verdict['kind']) =>
  (request: Verdict['request'] = () => ({})): Verdict => ({ kind, request });
const [read, change] = [verdict('read'), verdict('change')];

function series({ name }: Team): TeamRequest {
  const [selector, now] = [`{team="${name}"}`, Date.now() / 1000];
  const range = { start: `${now - 900}`, end: `${now}`, step: '60' };
  return { path: { name: 'note' }, query: { query: selector, 'match[]': selector, ...range } };
}

const group = ({ name }: Team): TeamRequest => ({ path: { namespace: name, group: name } });
const slo = ({ name }: Team): TeamRequest => ({ path: { namespace: `${name}-slos`, id: `${name}-orders` } });
const dashboard = ({ name }: Team): TeamRequest => ({ path: { id: name } });
const silence = ({ silenceId = '' }: Team): TeamRequest => ({ path: { id: silenceId } });
const receivers = ({ name }: Team): TeamRequest => ({ query: { team: `team:${name}` } });

const replay =
  (kind: 'alert' | 'record') =>
  ({ name }: Team): TeamRequest => {
    const rules = [{ [kind]: 'replayed', expr: `sum by (note) ({team="${name}", job="app"})` }];
    const start = `${Date.now() / 1000 - 900}`;
    return {
      query: { rules: JSON.stringify({ groups: [{ name: 'g', interval: '1m', rules }] }), start, rule: '0' },
    };
  };

const each = (one: Verdict, prefix: string, names: string): Record<string, Verdict> =>
  Object.fromEntries(names.split(/\s+/).map((name) => [prefix + name, one]));

const [common, open, refused] = [verdict('common')(series), verdict('open')(), verdict('refused')()];

const alertingPages =
  'assets/:name alert alerts silences notifications routing runbook audit alertmanager-discovery';
const otherPages = `explore query graph dashboards tsdb-status query-activity usage rules alert-editor targets
  service-discovery push-groups senders slos cluster status config flags d/:uid d/:uid/:title`;

/** A key without a method stands for all methods of its path. */
const verdicts: Readonly<Record<string, Verdict>> = {
  ...each(
    read(series),
    '/api/v1/',
    'query query_range query_exemplars series labels label/:name/values explore/changes',
  ),
  'GET /federate': read(series),
  'POST /api/v1/read': read(({ name }) => ({
    body: encodeReadRequest({ matchers: [Matcher.create('=', 'team', name)], fromMs: 0, toMs: Date.now() }),
  })),
  '/api/v1/explore/empty': read(({ name }) => ({ query: { query: `${name}_privat` } })),
  ...each(
    read(),
    'GET /api/v1/',
    'targets targets/metadata scrape_pools metadata rules alerts alerts/teams slos dashboards status/tsdb status/usage',
  ),
  'GET /api/v1/findings': read(() => ({ query: { alerts: 'true', near: `${Date.now() / 1000}` } })),
  'GET /api/v1/status/metric_uses': read(() => ({ query: { metric: 'orders_total' } })),
  'POST /api/v1/rules/preview': read(replay('alert')),
  'POST /api/v1/rules/backfill': read(replay('record')),
  ...each(read(group), 'GET /api/prom/', 'rules rules/:namespace rules/:namespace/:group'),
  'GET /api/v1/slos/:namespace/:id': read(slo),
  'GET /api/v1/dashboards/:id': read(dashboard),
  'GET /mimir/api/v1/alerts': read(receivers),
  ...each(
    read(),
    'GET /alertmanager/api/v2/',
    'alerts alerts/groups alerts/delivery notifications silences routes',
  ),
  'GET /alertmanager/api/v2/silence/:id': read(silence),

  ...each(change(stores.samples), 'POST /api/v1/', 'write push receive'),
  ...each(change(stores.otlp), 'POST /', 'otlp/v1/metrics api/v1/otlp/v1/metrics'),
  '/pushgateway/metrics/*': change(stores.push),
  ...each(change(stores.alert), 'POST /alertmanager/api/v2/', 'alerts alerts/canary'),
  'POST /alertmanager/api/v2/silences': change(stores.silence),
  'DELETE /alertmanager/api/v2/silence/:id': change(silence),
  'POST /api/prom/rules/:namespace': change(stores.rules),
  ...each(change(group), 'DELETE /api/prom/rules/', ':namespace :namespace/:group'),
  'POST /api/v1/slos/:namespace': change(stores.slo),
  'DELETE /api/v1/slos/:namespace/:id': change(slo),
  'POST /api/v1/dashboards': change(stores.dashboard),
  'DELETE /api/v1/dashboards/:id': change(dashboard),
  ...each(
    change((team) => ({
      ...stores.receivers(team),
      query: { ...receivers(team).query, receiver: team.word },
    })),
    'POST /',
    'api/v1/alerts mimir/api/v1/alerts api/v1/alerts/test',
  ),
  ...each(change(receivers), 'DELETE /', 'api/v1/alerts mimir/api/v1/alerts'),

  ...each(common, '/api/v1/', 'format_query parse_query'),
  ...each(
    common,
    'GET /api/v1/',
    'features openapi.yaml notifications notifications/live cluster/gaps status/buildinfo status/oldest_sample status/runtimeinfo status/walreplay',
  ),
  ...each(common, 'GET /', 'version alertmanager/api/v2/status'),

  ...each(refused, '/', 'metrics -/reload -/quit'),
  ...each(
    refused,
    '/api/v1/',
    'alertmanagers targets/relabel_steps scrape_pools/config access/audit owners owners/transfer owners/delete cluster',
  ),
  ...each(
    refused,
    '/api/v1/status/',
    'config flags nodes queries senders shadow metric_names_stats self_metrics tsdb/blocks tsdb/disk',
  ),
  ...each(
    refused,
    '/api/v1/cluster/',
    'bucket capacity targets verify recover split maintenance reload take-over drain undrain forget transfer gaps/accept gaps/filled',
  ),
  ...each(
    refused,
    '/api/v1/admin/',
    'transfer queries/cancel tsdb/delete_series tsdb/clean_tombstones tsdb/snapshot',
  ),
  ...each(refused, '/api/v1/admin/bucket/', 'adopt recall resume discard'),
  ...each(refused, '/alertmanager/', 'metrics -/reload api/v2/receivers'),
  ...each(refused, '/pushgateway/', 'metrics api/v1/metrics api/v1/status api/v1/admin/wipe'),

  ...each(open, 'GET /-/', 'healthy ready in-sync reload quit'),
  ...each(open, '/api/v1/access/', 'session login logout oidc/login oidc/callback'),
  ...each(open, '/alertmanager/api/v1/', 'alerts alerts/groups receivers silence/:id silences status'),
  ...each(open, 'GET ', '/ /alertmanager /alertmanager/ /pushgateway /pushgateway/'),
  ...each(open, 'GET /alertmanager/', alertingPages),
  ...each(open, 'GET /', `${alertingPages} ${otherPages}`),
};

/** Paths that serve the same handler. */
const aliases: readonly (readonly [RegExp, string])[] = [
  [/^(\/mimir)?(\/prometheus\/config\/v1|\/api\/prom)\/rules|^\/mimir\/api\/v1\/rules/, '/api/prom/rules'],
  [/^\/prometheus\/|^\/mimir\/(?=alertmanager)/, '/'],
  [/^\/(alertmanager|pushgateway)\/(?=api\/v1\/access|-\/(healthy|ready))/, '/'],
];

export function verdictOf({ listener, method, url }: DeclaredRoute): Verdict | undefined {
  const path = aliases.reduce(
    (one, [alias, usual]) => one.replace(alias, usual),
    listener === 'main' ? url : `/${listener}${url}`,
  );
  return verdicts[`${method} ${path}`] ?? verdicts[path];
}
