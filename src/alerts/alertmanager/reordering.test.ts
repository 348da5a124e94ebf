import assert from 'node:assert/strict';
import { test } from 'node:test';
import { type AlertmanagerConfig, parseMatchers } from './config.ts';
import { NotificationLog } from './notification_log.ts';
import { alertmanagerConfig, receiverConfig, routeConfig, webhookConfig } from './testing/config.ts';
import { Timeline } from './testing/timeline.ts';

const minute = 60_000;

/** A receiver with one webhook per letter. */
class Webhooks {
  readonly line: Timeline;
  #names: string;

  constructor(names: string) {
    this.#names = names;
    this.line = new Timeline(this.#config());
  }

  #config(): AlertmanagerConfig {
    const webhooks = [...this.#names].map((name) => webhookConfig({ url: `http://${name}/` }));
    return alertmanagerConfig({ receivers: [receiverConfig('team', webhooks)] });
  }

  reload(names: string): void {
    this.#names = names;
    this.line.step({ kind: 'config', config: this.#config() });
  }

  nameAt = (position: number | undefined): string => this.#names[position ?? -1] ?? '?';

  /** The webhooks that are notified while one alert keeps firing. */
  notified(): string {
    const before = this.line.deliveries.length;
    this.line.pass(11 * minute, () => this.line.push({ id: 'a' }));
    const sent = this.line.deliveries.slice(before);
    return sent.map(({ request }) => this.nameAt(request.intent.position)).join('');
  }
}

for (const hasNewLeader of [false, true]) {
  test(`only a new webhook is notified, wherever it is inserted${hasNewLeader ? ', under new leaders' : ''}`, () => {
    const hooks = new Webhooks('a');
    assert.equal(hooks.notified(), 'a');
    for (const [names, expected] of [
      ['ba', 'b'],
      ['cba', 'c'],
      ['abc', ''],
      ['c', ''],
    ] as const) {
      hooks.reload(names);
      if (hasNewLeader) hooks.line.elect();
      assert.equal(hooks.notified(), expected, names);
    }
  });
}

test('a webhook that was failing gets its notification after the one before it is removed', () => {
  const hooks = new Webhooks('ab');
  hooks.line.answer = ({ intent }) =>
    hooks.nameAt(intent.position) === 'b' ? { reason: 'serverError', message: '' } : undefined;
  hooks.notified();
  hooks.line.answer = () => undefined;
  hooks.reload('b');
  assert.equal(hooks.notified(), 'b');
});

test('an edited webhook is not notified again', () => {
  const hooks = new Webhooks('ab');
  assert.equal(hooks.notified(), 'ab');
  hooks.reload('ax');
  assert.equal(hooks.notified(), '');
});

test('log entries of release 0.2.0, which have no digest, belong to the webhook at their position', () => {
  const hooks = new Webhooks('ab');
  hooks.notified();
  const { entries, ...snapshot } = hooks.line.log.snapshot();
  hooks.line.log = NotificationLog.restore({
    ...snapshot,
    entries: entries.map(({ settings, siblings, ...entry }) => entry),
  });
  hooks.line.elect();
  assert.equal(hooks.notified(), '');
});

test('a resolution that waits for group_interval is sent after a route is inserted before its own', () => {
  const withRoutes = (...ids: string[]): AlertmanagerConfig => {
    const routes = ids.map((id) => routeConfig({ matchers: parseMatchers(`id="${id}"`) }));
    return alertmanagerConfig({ route: routeConfig({ receiver: 'team', routes }) });
  };
  const line = new Timeline(withRoutes('a'));
  line.push({ id: 'a' });
  assert.equal(line.pass(minute).length, 1);
  line.push({ id: 'a', resolvedMs: 0, startedMs: minute });
  line.step({ kind: 'config', config: withRoutes('other', 'a') });
  assert.deepEqual(line.pass(6 * minute), ['team all alerts resolved: -a']);
});
