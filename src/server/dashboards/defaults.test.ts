import assert from 'node:assert/strict';
import { test } from 'node:test';
import { withDefaults } from './defaults.ts';
import { readDashboard } from './read.ts';

const params = new URLSearchParams(
  'var-pod=a&var-pod=b&var-pod_2=c&var-on=true&var-f=job|=|x&var-f=env|=__gfp__|p|q&from=1767225600000&to=now&refresh=1m',
);
const pod = { name: 'pod', multi: true, current: { value: 'old' } };
const layout = { kind: 'GridLayout', spec: { items: [] } };
const files = {
  classic: {
    panels: [],
    templating: {
      list: [
        { ...pod, type: 'custom' },
        { name: 'on', type: 'switch' },
        { name: 'f', type: 'adhoc', filters: [{ key: 'old', operator: '=', value: '1' }] },
        { name: 'pod_2', type: 'textbox' },
      ],
    },
  },
  'version 2': {
    elements: {},
    variables: [
      { kind: 'CustomVariable', spec: pod },
      { kind: 'SwitchVariable', spec: { name: 'on', current: 'false' } },
      { kind: 'AdhocVariable', spec: { name: 'f' } },
    ],
    layout: {
      spec: { rows: [{ spec: { layout, variables: [{ kind: 'TextVariable', spec: { name: 'pod' } }] } }] },
    },
  },
};

for (const [schema, json] of Object.entries(files)) {
  test(`the choices in a URL become the defaults of a file in the ${schema} schema`, () => {
    const saved = JSON.parse(JSON.stringify(withDefaults(json, params)));
    const { variables, from, to, refresh } = readDashboard(saved);
    assert.deepEqual([from, to, refresh], ['2026-01-01T00:00:00.000Z', 'now', '1m']);
    assert.deepEqual(
      variables.map(({ name, current }) => [name, current]),
      ['pod', 'on', 'f', 'pod_2'].map((name) => [name, params.getAll(`var-${name}`)]),
    );
    assert.deepEqual(readDashboard(withDefaults(json, new URLSearchParams())), readDashboard(json));
  });
}
