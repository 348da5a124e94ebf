import assert from 'node:assert/strict';
import { test } from 'node:test';
import { isSameScope, isSubscope, type MatcherSpec, overlapsOf, type SeriesScope } from './series_scope.ts';

/** Selectors are separated by ` or `, and matchers by commas. */
const scope = (text: string): SeriesScope =>
  text.split(' or ').map((selector) =>
    selector.split(',').map((matcher) => {
      const [name, type, value] = matcher.split(/(=~|!=|!~|=)/);
      return { name, type, value } as MatcherSpec;
    }),
  );

test('a scope is within another only if all of its series are', () => {
  for (const [inner, outer, expected] of [
    ['t=a,u=b', 't=a', true],
    ['t=a', 't=b or t=~a.*', true],
    ['t!=a', 't!=a', true],
    ['t=~a.*', 't=~a.*|b', true],
    ['t=~a|b,u=c', 't=a or t=b', true],
    ['t=a', 't=a,u=b', false],
    ['u=a', 't=a', false],
    ['t!=a', 't=a', false],
    ['t!=a', 't!=b', false],
    ['t=a or t=b', 't=a', false],
    ['t=~a|b', 't=a or t=c', false],
    ['t=~a.*|c', 't=~a.*|b', false],
    ['t!~a.*', 't!~a.*|b', false],
    ['t=~b.*', 't=~x(a|b.*|c)', false],
  ] as const)
    assert.equal(isSubscope(scope(inner), scope(outer)), expected, `${inner} within ${outer}`);
  assert.deepEqual(
    ['t=a or t=b', 't=a', 't=~.*'].map((one) => isSameScope(scope('t=~a|b'), scope(one))),
    [true, false, false],
  );
});

test('a scope reaches into another unless a label keeps each of its selectors out', () => {
  for (const [own, other, foreign] of [
    ['t=a', 'u=b', 'u'],
    ['t=a or u=a', 't=b', 't'],
    ['t=~a|b', 't=b', 't'],
    ['t=a or v=a', 't=a,u=b', 'u'],
    ['t=a,u=a', 't=~b.*,v=a', ''],
    ['t=a', 't=a', ''],
  ] as const) {
    const names = overlapsOf(scope(own), scope(other)).map((one) =>
      one.foreign.map(({ name }) => name).join(),
    );
    assert.deepEqual(names, foreign ? [foreign] : [], `${own} into ${other}`);
  }
});
