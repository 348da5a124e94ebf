import assert from 'node:assert/strict';
import { test } from 'node:test';
import { parseRuleFile, type RuleGroupConfig } from './config.ts';
import { groupDocument } from './group_document.ts';
import { recordedLabels } from './recording_rule.ts';

const parse = (text: string, hasTypeLabels = false): readonly RuleGroupConfig[] =>
  parseRuleFile(text, 'r.yml', {
    validateExpr: () => undefined,
    validateTemplate: () => undefined,
    hasTypeLabels,
  });

test('a stray dash is no rule and no group, but an empty rule is a mistake', () => {
  const groups = parse('groups:\n-\n- name: g\n  rules:\n  -\n  - {alert: A, expr: up}\n  - # - alert: B\n');
  assert.deepEqual(
    groups.map(({ rules }) => rules.map(({ alert }) => alert)),
    [['A']],
  );
  assert.throws(() => parse('groups: [{name: g, rules: [{}]}]'), /one of 'record' or 'alert' must be set/);
});

test('the metadata of a recording rule is kept, and gives type and unit labels if these are enabled', () => {
  const file = (rule: string): string => `groups: [{name: g, rules: [{expr: up, ${rule}}]}]`;
  const text = file('record: r, metadata: {type: gauge, unit: bytes}');
  const recorded = (hasTypeLabels: boolean): string[] =>
    parse(text, hasTypeLabels).flatMap((group) =>
      group.rules.map((rule) => `${recordedLabels(group, rule)}`),
    );
  assert.deepEqual(recorded(false), ['r']);
  assert.deepEqual(recorded(true), ['r{__type__="gauge", __unit__="bytes"}']);
  assert.deepEqual(parse(JSON.stringify({ groups: parse(text, true).map(groupDocument) })), parse(text));
  assert.ok(!('metadata' in (parse(file('record: r'))[0]?.rules[0] ?? {})));
  assert.throws(
    () => parse(file('record: r, metadata: {type: meter}')),
    /r\.yml.*invalid metric type "meter"/s,
  );
  assert.throws(
    () => parse(file('alert: A, metadata: {help: h}')),
    /invalid field 'metadata' in alerting rule/,
  );
});
