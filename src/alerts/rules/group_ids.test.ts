import assert from 'node:assert/strict';
import test from 'node:test';
import { groupsById } from './group_ids.ts';

test('groups get distinct IDs that do not depend on the directory', () => {
  for (const root of ['', '/etc/prometheus/', '../other/']) {
    const groups = ['a.yml:only', 'a.yml:same', 'db/b.yml:same', 'web/b.yml:same'].map((text) => {
      const [file, name = ''] = text.split(':');
      return { file: root + file, name };
    });
    assert.deepEqual(
      [...groupsById(groups).keys()],
      [';only', 'a.yml;same', 'db/b.yml;same', 'web/b.yml;same'],
    );
  }
});
