/** Variations of alerts and silences, posted to the real Alertmanager and to a node. */
import { test } from 'node:test';
import type { GettableAlert, GettableSilence } from '../../../../src/alerts/alertmanager/index.ts';
import type { Random } from '../../../../src/lib/base/index.ts';
import { skipWithoutPeers } from '../programs.ts';
import { type Side, startSide } from '../receivers/pair.ts';
import { bytesOf, compareVariations, type Outcome, variedJson } from './variations.ts';

const files = () => ({ 'alertmanager.yml': 'route: {receiver: r, group_wait: 1h}\nreceivers: [{name: r}]' });

/** Alertmanager keeps a time's zone, and the two servers have different values of "now". */
function timeOf(text: string): string | number {
  const timeMs = Date.parse(text.replace('+24:00', '+23:00').replace('-00:60', '-01:00'));
  const shiftMs = text.endsWith('+24:00') ? 3_600_000 : 0;
  return Math.abs(timeMs - Date.now()) < 600_000 ? 'now' : timeMs - shiftMs;
}

function variedAlerts(id: string, random: Random): string {
  const alert = {
    labels: { alertname: 'Backup', id, severity: 'page' },
    annotations: { summary: 'The backup failed' },
    startsAt: '2020-01-04T18:19:00Z',
    endsAt: '2090-01-04T18:19:00Z',
    generatorURL: 'http://example.test/job?id=1',
  };
  // For Alertmanager, an alert's empty time is 1970, which resolves it or makes it invalid. For us it is absent.
  return variedJson([alert], random).replace(/(?<=At"):""/gi, ':null');
}

async function postAlerts(side: Side, body: string, id: string): Promise<Outcome> {
  // Alertmanager panics at an alert that is null, and closes the connection.
  const response = await side.api('alerts', bytesOf(body)).catch(() => Response.error());
  const text = await response.text();
  if (!response.ok) return { isAccepted: false, result: text };
  const alerts = (await (await side.api(`alerts?filter=id=${id}`)).json()) as GettableAlert[];
  const result = alerts.map(({ labels, annotations, fingerprint, generatorURL, startsAt, endsAt }) => {
    return [labels, annotations, fingerprint, generatorURL, timeOf(startsAt), timeOf(endsAt)];
  });
  return { isAccepted: true, result };
}

function variedSilence(id: string, random: Random): string {
  const silence = {
    id: '',
    matchers: [
      { name: 'id', value: id, isRegex: false, isEqual: true },
      { name: 'job', value: 'a.*', isRegex: true, isEqual: false },
    ],
    startsAt: '2080-01-04T18:19:00Z',
    endsAt: '2090-01-04T18:19:00Z',
    createdBy: 'script',
    comment: 'Maintenance',
    annotations: { ticket: 'OPS-1' },
  };
  return variedJson(silence, random);
}

async function postSilence(side: Side, body: string): Promise<Outcome> {
  const response = await side.api('silences', bytesOf(body)).catch(() => Response.error());
  const text = await response.text();
  if (!response.ok) return { isAccepted: false, result: text };
  const stored = await side.api(`silence/${JSON.parse(text).silenceID}`);
  const { id: _, updatedAt: __, startsAt, ...silence } = (await stored.json()) as GettableSilence;
  return {
    isAccepted: true,
    result: { ...silence, annotations: silence.annotations ?? {}, startsAt: timeOf(startsAt) },
  };
}

test('what Alertmanager accepts, we accept and store alike', { skip: skipWithoutPeers }, async (context) => {
  const sides = await Promise.all([startSide(context, 'real', files), startSide(context, 'ours', files)]);
  await context.test('alerts', () => compareVariations(sides, variedAlerts, postAlerts));
  await context.test('silences', () => compareVariations(sides, variedSilence, postSilence));
});
