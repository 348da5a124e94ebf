import assert from 'node:assert/strict';
import type { LookupAddress } from 'node:dns';
import { mkdtemp, rm, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { type TestContext, test } from 'node:test';
import * as fc from 'fast-check';
import { systemClock } from '../../base/index.ts';
import { requestErrorText } from '../request_error.ts';
import { type DnsTestServer, startDnsServer, type Zone } from '../testing/dns_server.ts';
import { createLookup } from './lookup.ts';
import { candidateNames, parseResolvConf } from './resolv_conf.ts';
import { parsedFile, parseNsswitch } from './system_files.ts';
import type { SystemLookup } from './system_lookups.ts';

const typeA = 1;
const noSuchName = 3;
const serverFailure = 2;

/**
 * Resolves `up.zone.test`, ignores names that begin with `silent`, and fails for `broken`.
 * The server shares this process, so on a busy machine a query can wait for seconds.
 */
async function begin(
  context: TestContext,
  sources = 'files dns',
  system: SystemLookup = async () => [],
  firstLines = '',
): Promise<{ dns: DnsTestServer; find: Find }> {
  const dns = await startDnsServer(({ name, type }) => {
    if (name.startsWith('silent')) return undefined;
    if (name.startsWith('broken')) return { code: serverFailure };
    if (name !== 'up.zone.test.' && name !== 'both.test.') return { code: noSuchName };
    return { records: type === typeA ? [{ type: 'A', bytes: [10, 0, 0, 7] }] : [] };
  });
  const directory = await mkdtemp(join(tmpdir(), 'torchring-lookup-'));
  context.after(async () => {
    await dns.close();
    await rm(directory, { recursive: true });
  });
  const files = {
    resolvConf: join(directory, 'resolv.conf'),
    hosts: join(directory, 'hosts'),
    nsswitch: join(directory, 'nsswitch.conf'),
  };
  await writeFile(files.nsswitch, `passwd: files\nhosts:  ${sources}\n`);
  await writeFile(
    files.resolvConf,
    `options timeout:30 attempts:1\n${firstLines}\nnameserver 127.0.0.1:${dns.port}\nsearch zone.test\n`,
  );
  await writeFile(
    files.hosts,
    '# a comment\n127.0.0.9 Own own.test # another\n::1 own\n127.0.0.8\tboth.test.\r\nbad both.test',
  );
  const lookup = createLookup(files, system);
  const find: Find = (host, family = 0) =>
    new Promise((resolve, reject) => {
      lookup(host, { all: true, family }, (error, found) =>
        error === null ? resolve((found as LookupAddress[]).map(({ address }) => address)) : reject(error),
      );
    });
  return { dns, find };
}

type Find = (host: string, family?: number) => Promise<string[]>;

test('names are found in the hosts file, then in DNS with the search list', async (context) => {
  const { dns, find } = await begin(context);
  assert.deepEqual(await find('own'), ['127.0.0.9', '::1']);
  assert.deepEqual(await find('OWN.', 6), ['::1']);
  assert.deepEqual(dns.questions, []);
  assert.deepEqual(await find('up'), ['10.0.0.7']);
  assert.deepEqual(await find('up.zone.test'), ['10.0.0.7']);
});

test('names whose server does not respond delay no other lookup', async (context) => {
  const { find } = await begin(context, 'files dns', undefined, 'options timeout:10');
  let given = 0;
  const silent = Array.from({ length: 30 }, (_, i) => find(`silent${i}.test.`).finally(() => given++));
  const outcomes = Promise.allSettled(silent);
  assert.deepEqual(await find('up'), ['10.0.0.7']);
  assert.equal(given, 0);
  for (const { status } of await outcomes) assert.equal(status, 'rejected');
});

test('a server failure does not mean that the name does not exist', async (context) => {
  const { find } = await begin(context);
  await assert.rejects(find('broken.test'), (error) => {
    assert.equal(requestErrorText(error), 'dial tcp: lookup broken.test: server misbehaving');
    return true;
  });
});

for (const [sources, threads] of [
  ['files dns', 0],
  ['files mdns4_minimal [NOTFOUND=return] dns', 1],
] as const) {
  test(`with "${sources}", missing names are "no such host" and block ${threads} of the threads`, async (context) => {
    let blocked = 0;
    const system = (): Promise<never> => new Promise(() => blocked++);
    const { find } = await begin(context, sources, system);
    const names = Array.from({ length: 40 }, (_, i) => `gone${i}.test`);
    assert.deepEqual(
      await Promise.all(names.map((name) => find(name).catch(requestErrorText))),
      names.map((name) => `dial tcp: lookup ${name}: no such host`),
    );
    assert.equal(blocked, threads);
  });
}

test('a name that only the system resolver has is found, and then waits for no missing name', async (context) => {
  const { find } = await begin(context, 'files ldap dns', async (host) =>
    host === 'printer' ? [{ address: '10.0.0.8', family: 4 }] : new Promise(() => undefined),
  );
  assert.deepEqual(await find('printer'), ['10.0.0.8']);
  await assert.rejects(find('gone'), { code: 'ENOTFOUND' });
  assert.deepEqual(await find('printer'), ['10.0.0.8']);
});

test('a name that only the system resolver has is found although DNS fails', async (context) => {
  const { find } = await begin(context, 'files ldap dns', async () => [{ address: '10.0.0.8', family: 4 }]);
  assert.deepEqual(await find('broken.local'), ['10.0.0.8']);
});

test("the host's own domain is searched unless there is a search list, which may be only the root", () => {
  const namesWith = (text: string) => candidateNames('mail', parseResolvConf(text, 'node.zone.test'));
  assert.deepEqual(namesWith(''), ['mail.zone.test.', 'mail.']);
  assert.deepEqual(namesWith('search .'), ['mail.']);
});

/** Puts another server before that of `begin`. */
async function withFirstServer(context: TestContext, zone: Zone, options = '') {
  const first = await startDnsServer(zone);
  context.after(() => first.close());
  const lines = `nameserver no-address\nnameserver 127.0.0.1:${first.port}\noptions ${options}`;
  return { first, ...(await begin(context, 'files dns', undefined, lines)) };
}

const found = { records: [{ type: 'A', bytes: [10, 0, 0, 1] }] } as const;

test('the second server is asked when the first fails, but not when it denies the name', async (context) => {
  const { first, find } = await withFirstServer(context, () => ({ code: noSuchName }), 'timeout:60');
  await assert.rejects(find('up'), { code: 'ENOTFOUND' });
  const lame = { raw: (query: Buffer) => query.subarray(0, -11).fill(0x81, 2, 3).fill(0, 11, 12) };
  for (const reply of [...[1, 2, 4, 5].map((code) => ({ code })), lame]) {
    first.zone = () => reply;
    assert.deepEqual(await find('up'), ['10.0.0.7']);
  }
});

test('a silent server is passed over early, until it responds again', async (context) => {
  const { first, find } = await withFirstServer(context, () => undefined, 'timeout:2');
  assert.deepEqual(await find('up'), ['10.0.0.7']);
  first.zone = () => ({ ...found, delayMs: 600 });
  assert.deepEqual(await find('up'), ['10.0.0.7']);
  assert.deepEqual(await find('broken'), ['10.0.0.1']);
  assert.deepEqual(await find('up'), ['10.0.0.1']);
});

test('a name that only a passed-over server knows is found', async (context) => {
  const { first, find } = await withFirstServer(context, () => undefined, 'timeout:2');
  assert.deepEqual(await find('up'), ['10.0.0.7']);
  first.zone = () => ({ ...found, delayMs: 600 });
  assert.deepEqual(await find('internal.'), ['10.0.0.1']);
});

test('quick denials do not shorten the timeout, and concurrent lookups share their queries', async (context) => {
  const zone: Zone = ({ name }) =>
    name === 'far.test.' ? { ...found, delayMs: 1_500 } : { code: noSuchName };
  const { first, find } = await withFirstServer(context, zone, 'ndots:5 timeout:60');
  assert.deepEqual(await Promise.all([find('far.test'), find('far.test')]), [['10.0.0.1'], ['10.0.0.1']]);
  assert.equal(first.questions.length, 4);
});

test('attempts and use-vc apply', async (context) => {
  const { first, find } = await withFirstServer(
    context,
    () => ({ code: serverFailure }),
    'attempts:3 use-vc timeout:60',
  );
  await assert.rejects(find('broken.'), { code: 'EAI_AGAIN' });
  assert.deepEqual(
    first.questions.map(({ transport }) => transport),
    Array(6).fill('tcp'),
  );
});

test('the sources are asked in the order of nsswitch.conf', async (context) => {
  for (const [sources, expected] of Object.entries({
    'files dns': '127.0.0.8 127.0.0.9 10.0.0.7',
    'dns files # comment': '10.0.0.7 127.0.0.9 10.0.0.7',
    files: '127.0.0.8 127.0.0.9 -',
    dns: '10.0.0.7 - 10.0.0.7',
  })) {
    const { find } = await begin(context, sources);
    const all = await Promise.all(['both.test', 'own.test', 'up'].map((name) => find(name).catch(() => '-')));
    assert.equal(all.join(' '), expected, sources);
  }
  for (const text of [
    '',
    '#hosts: dns',
    'hosts: files resolve',
    ' hosts:resolve [!UNAVAIL=return] files dns',
  ])
    assert.deepEqual(parseNsswitch(text), ['files', 'dns', 'system']);
});

test('a file is parsed once for each change', async (context) => {
  const directory = await mkdtemp(join(tmpdir(), 'torchring-lookup-'));
  context.after(() => rm(directory, { recursive: true }));
  const [path, parsed] = [join(directory, 'hosts'), [] as string[]];
  let nowMs = 0;
  const read = parsedFile(path, { ...systemClock, monotonicMs: () => (nowMs += 2_000) }, (text) =>
    parsed.push(text),
  );
  for (const text of ['a', 'bb']) {
    await writeFile(path, text);
    for (let i = 0; i < 3; i++) await Promise.all([read(), read()]);
  }
  await rm(path);
  await read();
  assert.deepEqual(parsed, ['a', 'bb', '']);
});

test('resolv.conf is read as forgivingly as by Go', async () => {
  const text =
    '; x\r\nnameserver ::1 # y\r\nnameserver dns\nnameserver\ndomain a\nsearch b c\ndomain\noptions ndots:99 odd\noptions timeout:x attempts:3z rotate';
  assert.deepEqual(parseResolvConf(text), {
    ...{
      servers: [{ host: '::1', port: 53 }],
      search: ['b', 'c'],
      dotsMin: 15,
      timeoutMs: 1_000,
      attempts: 3,
    },
    ...{ rotates: true, usesTcp: false, isSequential: false },
  });
  assert.deepEqual(candidateNames('a.b', parseResolvConf(`search .bad ${'x'.repeat(64)} s`)), [
    'a.b.',
    'a.b.s.',
  ]);
  const word = fc.oneof(
    fc.constantFrom('\nnameserver ', '\noptions ', 'timeout:', 'attempts:', '-1', '1e99'),
    fc.string(),
  );
  const isUsable = (words: string[]) => {
    const { servers, timeoutMs, attempts } = parseResolvConf(words.join(''));
    return servers.length > 0 && timeoutMs >= 1_000 && attempts >= 1;
  };
  await fc.assert(fc.property(fc.array(word), isUsable));
});
