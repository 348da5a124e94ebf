import assert from 'node:assert/strict';
import type { LookupAddress } from 'node:dns';
import { mkdtemp, rm, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { type TestContext, test } from 'node:test';
import { createLookup } from './lookup.ts';
import { requestErrorText } from './request_error.ts';
import { candidateNames, parseResolvConf } from './resolv_conf.ts';
import type { SystemLookup } from './system_lookups.ts';
import { type DnsTestServer, startDnsServer } from './testing/dns_server.ts';

const typeA = 1;
const noSuchName = 3;
const serverFailure = 2;

/** Resolves `up.zone.test`, ignores names that begin with `silent`, and fails for `broken`. */
async function begin(
  context: TestContext,
  sources = 'files dns',
  system: SystemLookup = async () => [],
): Promise<{ dns: DnsTestServer; find: Find }> {
  const dns = await startDnsServer(({ name, type }) => {
    if (name.startsWith('silent')) return undefined;
    if (name.startsWith('broken')) return { code: serverFailure };
    if (name !== 'up.zone.test.') return { code: noSuchName };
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
  await writeFile(files.resolvConf, `nameserver 127.0.0.1:${dns.port}\nsearch zone.test\n`);
  await writeFile(files.hosts, '# a comment\n127.0.0.9 Own own.test # another\n::1 own\n');
  const lookup = createLookup(files, { timeout: 500, tries: 1 }, system);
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
  const { find } = await begin(context);
  let given = 0;
  const silent = Array.from({ length: 30 }, (_, i) => find(`silent${i}.test`).finally(() => given++));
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
    const { find } = await begin(context, sources, () => new Promise(() => blocked++));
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
