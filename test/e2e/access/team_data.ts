/** Two teams with every kind of data. Each piece has a word of its team, such as `shop_private`, which the other must never see. */
import assert from 'node:assert/strict';
import type { TestContext } from 'node:test';
import { encodeRemoteWrite } from '../../../src/formats/remote/testing/encode_write.ts';
import { freePorts } from '../../../src/lib/base/testing/ports.ts';
import { waitMs } from '../../../src/lib/base/testing/until.ts';
import { Labels, WriteBatchBuilder } from '../../../src/lib/model/index.ts';
import type { TestNode } from '../../harness/node.ts';
import { serveProvider } from '../discovery/provider.ts';
import { otlp, silence, writeHelp } from './requests.ts';
import type { DeclaredRoute } from './routes.ts';
import { accessFile, as, securedCluster, users } from './secured_cluster.ts';

export interface Team {
  readonly name: string;
  /** The word that its data gets. */
  readonly word: string;
  /** The URL of its target and its receiver. */
  readonly server: string;
  silenceId?: string;
}

export interface TeamRequest {
  /** Values for the route's `:name` and `*`. */
  readonly path?: Readonly<Record<string, string>>;
  readonly query?: Readonly<Record<string, string>>;
  readonly body?: string | Uint8Array<ArrayBuffer> | object;
}

export function fetchAs(
  user: string | undefined,
  method: string,
  url: string,
  { path, query, body }: TeamRequest,
): Promise<Response> {
  const isJson = typeof body === 'object' && !(body instanceof Uint8Array);
  const filled = url.replace(/:([a-z]\w*)|\*/g, (_, name = '*') => path?.[name] ?? 'x');
  return fetch(`${filled}?${new URLSearchParams(query)}`, {
    method,
    headers: { ...(user && as(user)), ...(isJson && { 'content-type': 'application/json' }) },
    ...(body !== undefined && { body: isJson ? JSON.stringify(body) : (body as string) }),
    redirect: 'manual',
    signal: AbortSignal.timeout(waitMs),
  });
}

const labelsOf = ({ name, word }: Team): Record<string, string> => ({
  team: name,
  note: word,
  [word]: 'yes',
});

/** Requests that store something for a team. */
export const stores: Readonly<
  Record<
    'samples' | 'otlp' | 'push' | 'alert' | 'silence' | 'rules' | 'slo' | 'dashboard' | 'receivers',
    (team: Team) => TeamRequest
  >
> = {
  samples: (team) => {
    const builder = new WriteBatchBuilder();
    const nowMs = Date.now();
    // Both nodes get some. The values jump, for Explore to find.
    for (let i = 0; i < 8; i++) {
      const labels = Labels.fromRecord({
        __name__: team.word,
        job: 'app',
        instance: `${i}`,
        at: `${nowMs}`,
        ...labelsOf(team),
      });
      for (let ago = 45; ago >= 0; ago--) builder.add(labels, nowMs - ago * 60_000, ago < 8 ? 100 : 1);
    }
    return { body: encodeRemoteWrite(builder.finish()) };
  },
  otlp: (team) => ({ body: otlp('exported', labelsOf(team)) }),
  push: ({ name, word }) => ({ path: { '*': `job/batch/team/${name}` }, body: `pushed{note="${word}"} 1\n` }),
  alert: (team) => ({ body: [{ labels: { alertname: 'Posted', ...labelsOf(team) } }] }),
  silence: ({ name, word, silenceId }) => ({
    body: silence({ team: name, job: 'quiet' }, { comment: word, id: silenceId }),
  }),
  rules: ({ name, word }) => ({
    path: { namespace: name },
    body: { name, interval: '1s', rules: [{ alert: word, expr: 'orders_total', labels: { team: name } }] },
  }),
  slo: ({ name, word }) => ({
    path: { namespace: `${name}-slos` },
    body: {
      version: 'prometheus/v1',
      service: name,
      labels: { team: name, note: word },
      slos: [
        {
          name: 'orders',
          objective: 99,
          sli: { raw: { error_ratio_query: 'sum(rate(orders_total[{{.window}}]))' } },
          alerting: { page_alert: { disable: true }, ticket_alert: { disable: true } },
        },
      ],
    },
  }),
  dashboard: ({ name, word }) => ({
    body: { uid: name, title: word, panels: [{ type: 'stat', targets: [{ expr: 'orders_total' }] }] },
  }),
  receivers: ({ word, server }) => ({
    body: {
      alertmanager_config: JSON.stringify({
        route: { receiver: word, group_wait: '0s' },
        receivers: [{ name: word, webhook_configs: [{ url: `${server}/hook` }] }],
      }),
    },
  }),
};

const exposition = (word: string): string =>
  `# TYPE orders counter\n# HELP orders ${word}\norders_total 1 # {trace_id="${word}"} 1\n# EOF\n`;

/** A team's editor has its name, and its writer that name with `-writer`. */
export async function twoTeams(
  context: TestContext,
): Promise<{ bases: Record<DeclaredRoute['listener'], string>; teams: readonly [Team, Team] }> {
  const server = await serveProvider(context, ({ path }, response) => {
    response.setHeader('content-type', 'application/openmetrics-text; version=1.0.0');
    return exposition(path.slice(1));
  });
  const teams = ['shop', 'bank'].map((name) => ({ name, word: `${name}_private`, server })) as [Team, Team];
  const pushgateway = `127.0.0.1:${await freePorts(1)}`;
  const {
    members: [node],
  } = await securedCluster(
    context,
    (nodes) => {
      const entries = teams.flatMap(({ name }) => [
        [name, `role: editor, teams: [${name}]`],
        [`${name}-writer`, `role: writer, teams: [${name}]`],
      ]);
      const listed = teams.map(({ name }) => ({ name, selectors: [`{team="${name}"}`] }));
      nodes.file(
        'access.yml',
        accessFile({ ...users, ...Object.fromEntries(entries) }, `teams: ${JSON.stringify(listed)}`),
      );
      const limits = teams.map(({ name }) => ({
        match: `{team="${name}"}`,
        per: ['note'],
        max_series: 10_000,
      }));
      nodes.file('policy.yml', JSON.stringify({ tenants: { label: 'tenant' }, series_limits: limits }));
      const jobs = teams.map((team) => ({
        job_name: team.word,
        metrics_path: `/${team.word}`,
        static_configs: [{ targets: [new URL(server).host], labels: labelsOf(team) }],
      }));
      const rules = teams.map((team) => ({ alert: 'OfFile', expr: 'vector(1)', labels: labelsOf(team) }));
      const ruleFile = nodes.file('rules.yml', JSON.stringify({ groups: [{ name: 'shared', rules }] }));
      const global = { scrape_interval: '1s', evaluation_interval: '1s' };
      nodes.file('prometheus.yml', JSON.stringify({ global, scrape_configs: jobs, rule_files: [ruleFile] }));
      return [
        '--enable-feature=exemplar-storage',
        '--alertmanager.teams.enable',
        '--alertmanager.teams.allowed-host=127.0.0.1',
        '--web.enable-rules-api',
        '--web.enable-dashboards-api',
      ];
    },
    [`--pushgateway.listen-address=${pushgateway}`],
  );
  for (const team of teams) await storeAll(node, team);
  return {
    teams,
    bases: {
      main: node.url,
      alertmanager: `http://${node.alertmanagerAddress}`,
      pushgateway: `http://${pushgateway}`,
    },
  };
}

async function storeAll(node: TestNode, team: Team): Promise<void> {
  const [editor, writer] = [team.name, `${team.name}-writer`];
  const post = async (user: string, url: string, kind: keyof typeof stores): Promise<string> => {
    const response = await fetchAs(user, 'POST', node.url + url, stores[kind](team));
    const text = await response.text();
    assert.ok(response.ok, `${url}: ${text}`);
    return text;
  };
  await post(editor, '/api/v1/alerts', 'receivers');
  await post(editor, '/api/prom/rules/:namespace', 'rules');
  await post(editor, '/api/v1/slos/:namespace', 'slo');
  await post(editor, '/api/v1/dashboards', 'dashboard');
  team.silenceId = JSON.parse(await post(editor, '/alertmanager/api/v2/silences', 'silence')).silenceID;
  await post(writer, '/api/v1/write', 'samples');
  await post(writer, '/otlp/v1/metrics', 'otlp');
  await post(writer, '/pushgateway/metrics/*', 'push');
  await post(writer, '/alertmanager/api/v2/alerts', 'alert');
  assert.equal((await writeHelp(node, as(writer), 'exported', team.word)).status, 204);
}
