import assert from 'node:assert/strict';
import { test } from 'node:test';
import { MatchType } from '../../../lib/model/index.ts';
import type { AlertmanagerBackend, AlertsQuery, NotificationsQuery } from '../backend.ts';
import { withPermit } from './permitted.ts';

const alert = (fingerprint: string, team: string) => ({ fingerprint, labels: { team }, status: 'firing' });
const [listed, unlisted, foreign] = [alert('1', 'shop'), alert('2', 'shop'), alert('3', 'bank')];
const error = 'unexpected status code 400: invalid summary "bank is down"';
const deliveries = [{ state: 'failing', message: `The last attempt failed: ${error}`, error }];

/** All three alerts share one group. The history's record lists only two of them. */
const backend = {
  alerts: async () => [listed, unlisted, foreign],
  alertGroups: async () => [{ alerts: [listed, foreign], routeLabels: { teams: 'shop bank' } }],
  receiversWithin: () => new Set(),
  alertDelivery: async () => [listed, foreign].map((one) => ({ ...one, deliveries })),
  notifications: async () => [{ alerts: [listed, foreign], outcome: 'failed', error }],
} as unknown as AlertmanagerBackend;
const shop = withPermit(backend, { scope: [[{ type: MatchType.Equal, name: 'team', value: 'shop' }]] });
const query = {} as AlertsQuery;
const newest = { limit: 10 } as NotificationsQuery;

test('route labels and errors do not reveal the other alerts of a shared group', async () => {
  assert.deepEqual(await shop.alertGroups(query), [{ alerts: [listed], routeLabels: {} }]);
  const delivery = JSON.stringify(await shop.alertDelivery(query));
  assert.match(delivery, /The last attempt failed: the reason is shown only/);
  const history = JSON.stringify(await shop.notifications(newest));
  assert.match(history, /"outcome":"failed"/);
  assert.doesNotMatch(delivery + history, /bank/);
  assert.match(JSON.stringify(await withPermit(backend, {}).notifications(newest)), /bank is down/);
});

test('the history can be searched only by the fingerprint of a visible alert', async () => {
  const found = async ({ fingerprint }: { fingerprint: string }) =>
    ((await shop.notifications({ ...newest, fingerprint })) as unknown[]).length;
  assert.deepEqual(await Promise.all([listed, unlisted, foreign].map(found)), [1, 1, 0]);
});
