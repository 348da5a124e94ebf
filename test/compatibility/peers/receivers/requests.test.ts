import assert from 'node:assert/strict';
import { test } from 'node:test';
import { type RecordedRequest, startServices } from '../../../../src/alerts/alertmanager/testing/services.ts';
import { until } from '../../../../src/lib/base/testing/until.ts';
import type { Cleanup } from '../../../harness/nodes.ts';
import { skipWithoutPeers } from '../programs.ts';
import { configurationFiles, integrationCount } from './configuration.ts';
import { metricSum, startSide } from './pair.ts';

const alert = (alertname: string, labels: object, summary: string) => ({
  labels: { alertname, team: `a <b>&"c" 'd'+é\\`, ...labels },
  annotations: { summary },
  startsAt: '2024-01-02T03:04:05.678Z',
  generatorURL: 'http://monitor.test/graph?a=1&b=2',
});
const endsAt = '2024-01-02T04:00:00Z';
const first = alert('Small', { severity: 'critical', a: 'x' }, 'two\nlines');
/** Exceeds every size limit. */
const large = alert('Large', {}, `🔥é${'long '.repeat(110_000)}text`);

/** One change per step, so that each integration sends exactly one notification per step. */
const steps = [
  first,
  alert('Small', { severity: 'warning', b: 'x' }, 'second'),
  alert('Small', { job: 'db' }, 'third'),
  { ...first, endsAt },
  large,
  { ...large, endsAt },
];

const clientHeaders =
  /^(?:user-agent|accept-encoding|connection|content-length|referer|x-torchring-.*|x-amz-date|amz-sdk-.*)$/;

/** Leaves out the order of JSON keys, and what identifies the client, the port or the time of sending. */
function comparable({ method, path, headers, body }: RecordedRequest): string {
  const kept = Object.entries(headers)
    .filter(([name]) => !clientHeaders.test(name))
    .map(([name, value]) => [name, String(value).replace(/:\d+$|\/\d{8}(?=\/)|, SignedHeaders.*/g, '')]);
  const sortKeys = (_: string, value: unknown) =>
    value?.constructor === Object
      ? Object.fromEntries(Object.entries(value).sort(([a], [b]) => (a < b ? -1 : 1)))
      : value;
  return JSON.stringify(
    [path, method, Object.fromEntries(kept), body.startsWith('{') ? JSON.parse(body) : body],
    sortKeys,
  ).replace(/(?:long[ +]){5,}/g, (run) => `<${run.length} characters>`);
}

async function requestsOf(context: Cleanup, kind: 'real' | 'ours'): Promise<string[][]> {
  const services = await startServices(context);
  const side = await startSide(context, kind, (directory) => configurationFiles(services.url, directory));
  let expected = 0;
  const post = async (posted: object, count: number): Promise<string[]> => {
    const before = services.requests.length;
    assert.equal((await side.api('alerts', [posted])).status, 200);
    expected += count;
    await until(
      `${kind} sent ${expected} notifications`,
      async () =>
        (await metricSum(side, 'alertmanager_notification_latency_seconds_count')) >= expected || undefined,
    );
    assert.equal(await metricSum(side, 'alertmanager_notification_requests_failed_total'), 0, side.log());
    // Alertmanager replaces a Telegram message that is too long by a notice.
    const differs = ({ path }: RecordedRequest): boolean =>
      path.endsWith('/sendMessage') && (posted as typeof large).labels.alertname === 'Large';
    return services.requests
      .slice(before)
      .filter((request) => !differs(request))
      .map(comparable)
      .sort();
  };
  // The proxy must be known to work before an integration with a fixed address sends.
  assert.equal((await post(alert('Probe', {}, ''), 1)).length, 1);
  const requests = [];
  for (const step of steps) requests.push(await post(step, integrationCount));
  return requests;
}

test('every HTTP integration sends the same requests as Alertmanager', {
  skip: skipWithoutPeers,
}, async (context) => {
  const [real, ours] = await Promise.all([requestsOf(context, 'real'), requestsOf(context, 'ours')]);
  const only = (these: string[][], others: string[][]) =>
    these.flatMap((step, i) => step.filter((request) => !others[i]?.includes(request)));
  assert.deepEqual(only(ours, real), only(real, ours));
  assert.deepEqual(ours, real);
  assert.ok(
    ours.flat().some((request) => request.includes('"transition":{"id":"2"}')),
    'a Jira issue was closed',
  );
  context.diagnostic(`${ours.flat().length} requests of ${integrationCount} integrations compared`);
});
