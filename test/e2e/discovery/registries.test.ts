/** Eureka and PuppetDB against loopback servers, beside promtool. */
import assert from 'node:assert/strict';
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { test } from 'node:test';
import { realTool, skipWithoutPeers } from '../../compatibility/peers/programs.ts';
import { testDirectory } from '../../harness/nodes.ts';
import { firstTargets, type ProviderRequest, runProvider, serveProvider } from './provider.ts';

const applications = `<?xml version="1.0"?>
<applications>
  <versions__delta>1</versions__delta>
  <application>
    <name>SHOP</name>
    <instance>
      <instanceId>shop:1</instanceId><hostName>127.0.0.2</hostName><ipAddr>127.0.0.2</ipAddr><status>UP</status>
      <port enabled="true">8080</port><securePort enabled="false">443</securePort><countryId>1</countryId>
      <homePageUrl>/?a=1&amp;b=&#233;</homePageUrl><statusPageUrl>/info</statusPageUrl><healthCheckUrl>/health</healthCheckUrl>
      <vipAddress>007</vipAddress><secureVipAddress> secure </secureVipAddress>
      <dataCenterInfo class="AmazonInfo"><name>Amazon</name><metadata><ami-id>ami-1</ami-id></metadata></dataCenterInfo>
      <metadata>
        <management.port>8081</management.port><empty/><team kind="a">R&amp;D</team>
        <instance>inner</instance><constructor>c</constructor><x:zone>a</x:zone>
      </metadata>
    </instance>
    <instance><hostName>::1</hostName><metadata class="java.util.Collections$EmptyMap"/></instance>
    <instance><hostName>::1</hostName><port>81</port></instance>
  </application>
  <application><name>EMPTY</name></application>
</applications>
`;

const resources = [
  {
    certname: '127.0.0.2',
    resource: 'ab12',
    type: 'Apache::Vhost',
    title: 'shop',
    exported: true,
    tags: ['a', 'b'],
    file: '/init.pp',
    environment: 'prod',
    parameters: {
      'doc-root': '/srv',
      ssl: false,
      port: 443,
      large: 12_345_678,
      none: null,
      empty: [],
      mixed: ['a', 0.5, true, null, ['b'], {}],
      labels: { 'a.b': { c: 'deep' } },
    },
  },
  { certname: '127.0.0.2', title: 'second', file: null, tags: [] },
  { certname: '::1' },
];

function respond({ path, body }: ProviderRequest): unknown {
  if (path === '/eureka/apps') return applications;
  return path === '/base/pdb/query/v4' && JSON.parse(body).query === 'resources {}' ? resources : 'unknown';
}

const sections = (url: string) =>
  [
    ['eureka', { server: `${url}/eureka` }],
    ['puppetdb', { url: `${url}/base`, query: 'resources {}' }],
    ['puppetdb', { url: `${url}/base/`, query: 'resources {}', include_parameters: true, port: 9100 }],
  ] as const;

const line = (labels: Record<string, string>): string =>
  JSON.stringify(
    Object.entries(labels).filter(([name, value]) => /^(__meta|__address|instance)/.test(name) && value),
  );

test("the labels are promtool's", { skip: skipWithoutPeers }, async (context) => {
  const compared = sections(await serveProvider(context, respond)).map(async ([mechanism, settings]) => {
    const own = await firstTargets(runProvider(context, mechanism, settings));
    const file = join(testDirectory(context), 'prometheus.yml');
    writeFileSync(
      file,
      JSON.stringify({ scrape_configs: [{ job_name: 'a', [`${mechanism}_sd_configs`]: [settings] }] }),
    );
    const { output } = await realTool('promtool', ['check', 'service-discovery', '--timeout=3s', file, 'a']);
    const real: { discoveredLabels: Record<string, string> }[] = JSON.parse(output);
    assert.deepEqual(own.map(line).sort(), real.map((one) => line(one.discoveredLabels)).sort());
  });
  await Promise.all(compared);
});

test('a truncated response keeps the targets', async (context) => {
  let isTruncated = false;
  const url = await serveProvider(context, (request) =>
    isTruncated ? applications.slice(0, applications.indexOf('<instance>')) : respond(request),
  );
  for (const [mechanism, settings] of sections(url)) {
    isTruncated = false;
    const provider = runProvider(context, mechanism, { ...settings, refresh_interval: '50ms' });
    await firstTargets(provider);
    isTruncated = true;
    await provider.until(() => /the response is not/.test(provider.problems()));
    assert.equal(provider.targets.length, 3);
  }
});
