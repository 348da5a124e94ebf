import assert from 'node:assert/strict';
import { test } from 'node:test';
import { parse } from 'yaml';
import { dropRule, dropRuleFor } from './drop_rule.ts';
import { parseFilter } from './matchers.ts';

const refused = 'new series refused because the node is close to its memory limit: ';

test('a refusal gives the entry that drops exactly its metric', () => {
  assert.equal(
    dropRuleFor(`${refused}metric "http.requests" of job "shop" grew most. Drop the metric`),
    'metric_relabel_configs:\n  - source_labels: [__name__]\n    regex: "http\\\\.requests"\n    action: drop',
  );
  assert.match(dropRuleFor(`${refused}job "shop" grew most, led by metric "m". Drop`) ?? '', /regex: "m"/);
});

test('a rule for series with two labels spares a series that has only one, whatever its value', () => {
  const [{ source_labels: names, separator, regex }] = parse(
    dropRule('rules', parseFilter('agent!="" __name__="m" session=~".+"').matchers),
  ).rules;
  const drops = (...values: string[]) => new RegExp(`^${regex}$`).test(values.join(separator));
  assert.deepEqual(names, ['__name__', 'agent', 'session']);
  assert.deepEqual(
    [drops('m', 'a;b', 'c'), drops('m', 'a;b', ''), drops('m', '', 'c')],
    [true, false, false],
  );
});

test('no entry is offered for a metric that is not the cause, or for other errors', () => {
  assert.equal(dropRuleFor(`${refused}no room is left for metric "m" of job "shop".`), undefined);
  assert.equal(dropRuleFor('connection refused'), undefined);
});
