import assert from 'node:assert/strict';
import { type TestContext, test } from 'node:test';
import { errorText } from '../../lib/base/index.ts';
import { Labels, Matcher } from '../../lib/model/index.ts';
import { type AlertmanagerConfig, parseAlertmanagerConfig } from './config.ts';
import { fingerprint } from './fingerprint.ts';
import { RouteNode } from './route.ts';
import type { Silence } from './silence.ts';
import { Timeline } from './testing/timeline.ts';

const parse = (first: string, rest = ''): AlertmanagerConfig =>
  parseAlertmanagerConfig(
    `route: {receiver: root, routes: [{receiver: a, ${first}}, {receiver: b, matchers: [id=2]}]}
receivers: [${['root', 'a', 'b'].map((name) => `{name: ${name}, webhook_configs: [{url: "http://127.0.0.1:1"}]}`)}]
${rest}`,
    { file: 'a.yml' },
  );

/** The notifications for the alerts 1 and 2, and the faults. */
function run(config: AlertmanagerConfig, silences: readonly Silence[] = []) {
  const faults = new Set<string>();
  const timeline = new Timeline(config, {
    silences,
    onFault: (failure, error) => faults.add(`${failure}: ${errorText(error)}`),
  });
  timeline.push({ id: '1' }, { id: '2' });
  const sent = timeline.pass(40_000).map((text) => text.replace(' first notification', ''));
  return { sent: sent.sort(), faults: [...faults].join('\n'), timeline };
}

function breakMatchersOf(name: string, context: TestContext): void {
  const { matchesLabels } = Matcher.prototype;
  context.mock.method(Matcher.prototype, 'matchesLabels', function (this: Matcher, labels: Labels) {
    if (this.name === name) throw new Error('broken');
    return matchesLabels.call(this, labels);
  });
}

for (const field of ['mute_time_intervals', 'active_time_intervals']) {
  test(`a route notifies when one of its ${field} cannot be evaluated`, () => {
    const config = parse(
      `matchers: [id=1], ${field}: [night]`,
      'time_intervals: [{name: night, time_intervals: [{}]}]',
    );
    Object.assign(config.timeIntervals[0]?.timeIntervals[0] ?? assert.fail(), { location: 'Mars/Base' });
    const { sent, faults } = run(config);
    assert.deepEqual(sent, ['a: +1', 'b: +2']);
    assert.match(faults, /^Failed to evaluate the time interval "night".*Mars\/Base/);
  });
}

test('a silence that cannot be evaluated mutes nothing, and the others still apply', () => {
  const silence = (id: string, value: string): Silence => ({
    id,
    matchers: [{ name: 'id', value, isRegex: true, isEqual: true }],
    startsAtMs: 0,
    endsAtMs: Number.MAX_SAFE_INTEGER,
    updatedAtMs: 0,
    createdBy: '',
    comment: '',
  });
  const acknowledges = {
    fingerprint: fingerprint(Labels.fromRecord({ alertname: 'A', id: '1' })),
    startsAtMs: Date.UTC(2024, 0, 2),
  };
  const silences = [silence('bad', '('), { ...silence('seen', '('), acknowledges }, silence('good', '2')];
  const { sent, faults } = run(parse('matchers: [id=1]'), silences);
  assert.deepEqual(sent, ['a: +1']);
  assert.match(faults, /^Failed to evaluate the silence seen.*\nFailed to evaluate the silence bad/);
});

for (const side of ['source_matchers', 'target_matchers']) {
  test(`an inhibition rule whose ${side} fail mutes nothing, and the others still apply`, (context) => {
    breakMatchersOf('bad', context);
    const rules = `inhibit_rules: [{${side}: [bad=""]}, {source_matchers: [id=1], target_matchers: [id=2]}]`;
    const { sent, faults } = run(parse('matchers: [id=1]', rules));
    assert.deepEqual(sent, ['a: +1']);
    assert.match(faults, /^Failed to evaluate inhibit_rules\[0\]/);
  });
}

test('an alert takes the other routes when the matchers of one fail', (context) => {
  breakMatchersOf('bad', context);
  const { sent, faults } = run(parse('matchers: [bad=""]'));
  assert.deepEqual(sent, ['b: +2', 'root: +1']);
  assert.match(faults, /^Failed to match alerts with the route \{\}\/\{bad=""\}/);
});

test('a route that cannot group an alert hurts no other', (context) => {
  const { groupLabels } = RouteNode.prototype;
  context.mock.method(RouteNode.prototype, 'groupLabels', function (this: RouteNode, labels: Labels) {
    if (this.options.receiver === 'a') throw new Error('broken');
    return groupLabels.call(this, labels);
  });
  const config = parse('continue: true');
  const { sent, faults, timeline } = run(config);
  assert.deepEqual(sent, ['b: +2']);
  assert.match(faults, /^Failed to group alerts for the receiver a: broken$/);
  timeline.step({ kind: 'config', config });
  assert.equal(timeline.leader.groups.length, 1);
});

test('a group whose flush fails hurts no other, and is flushed again', (context) => {
  let isBroken = true;
  const config = parse('matchers: [id=1], group_interval: 1m');
  const { groupLabels } = RouteNode.prototype;
  context.mock.method(RouteNode.prototype, 'groupLabels', function (this: RouteNode, labels: Labels) {
    const own = groupLabels.call(this, labels);
    if (this.options.receiver !== 'a') return own;
    return new Proxy(own, {
      get: (target, name) => {
        if (isBroken && name === 'toRecord') throw new Error('broken');
        const value = Reflect.get(target, name);
        return typeof value === 'function' ? value.bind(target) : value;
      },
    });
  });
  const { sent, faults, timeline } = run(config);
  assert.deepEqual(sent, ['b: +2']);
  assert.match(faults, /^Failed to notify the receiver a: broken$/);
  isBroken = false;
  assert.deepEqual(timeline.pass(60_000), ['a first notification: +1']);
});
