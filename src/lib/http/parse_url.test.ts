import assert from 'node:assert/strict';
import { test } from 'node:test';
import * as fc from 'fast-check';
import { hostOf } from './dialer.ts';
import { parseUrl } from './parse_url.ts';
import { urlOf } from './request_url.ts';

test('hosts that only Go accepts are dialed and sent as it does', () => {
  for (const [address, dialed, header] of [
    ['Shop.web.1:8080', 'shop.web.1', 'shop.web.1:8080'],
    ['123456789012:80', '123456789012', '123456789012'],
    ['xn--a.0x1f', 'xn--a.0x1f', 'xn--a.0x1f'],
    ['[fe80::1%25eth0]:9100', 'fe80::1%eth0', '[fe80::1]:9100'],
    [':9100', 'localhost', 'localhost:9100'],
  ]) {
    const url = urlOf(`http://user:secret@${address}/metrics?a=b`);
    assert.deepEqual([hostOf(url), url.host, url.password, url.search], [dialed, header, 'secret', '?a=b']);
  }
  for (const address of ['', 'a b.1', '[a.1]', 'a.1:70000', 'a.1:x'])
    assert.equal(parseUrl(`http://${address}`), null);
});

test('a redirect keeps or replaces such a host', async () => {
  await fc.assert(
    fc.property(fc.domain(), fc.nat(), (name, slot) => {
      const base = urlOf(`https://${name}.${slot}:8/a/b`);
      assert.deepEqual(
        ['c', '//web.2/d', 'http://web/'].map((location) => urlOf(location, base).href),
        [`https://${name}.${slot}:8/a/c`, 'https://web.2/d', 'http://web/'],
      );
    }),
  );
});
