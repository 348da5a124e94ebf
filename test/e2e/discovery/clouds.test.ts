/** Azure and GCE against loopback servers that page, throttle and expire tokens. */
import assert from 'node:assert/strict';
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { type TestContext, test } from 'node:test';
import { firstIdentity } from '../../../src/lib/http/testing/identities.ts';
import { testDirectory } from '../../harness/nodes.ts';
import {
  firstTargets,
  type ProviderHandler,
  type ProviderRequest,
  type RunningProvider,
  runProvider,
  serveProvider,
} from './provider.ts';

class Cloud {
  readonly tokenRequests: string[] = [];
  /** Tokens are numbered, and those up to this number have expired. */
  expired = 0;
  isDenying = false;
  #isThrottled = true;
  readonly #resources: (request: ProviderRequest) => unknown;

  constructor(resources: (request: ProviderRequest) => unknown) {
    this.#resources = resources;
  }

  readonly handle: ProviderHandler = (request, response) => {
    const { path, query, body, headers } = request;
    const issuer = `https://${headers.host}/tenant`;
    if (path.endsWith('/openid-configuration'))
      return {
        issuer: `${issuer}/v2.0`,
        token_endpoint: `${issuer}/token`,
        authorization_endpoint: issuer,
        jwks_uri: issuer,
      };
    if (path.endsWith('/token')) {
      // The managed identity cache is global, so only a short lifetime renews its token.
      const lifetime = path === '/managed/token' ? 60 : 3600;
      const token = String(this.tokenRequests.push(`${query} ${body}`));
      return {
        access_token: token,
        token_type: 'Bearer',
        expires_in: lifetime,
        expires_on: Math.floor(Date.now() / 1000) + lifetime,
        resource: query.get('resource'),
      };
    }
    if (!(Number(headers.authorization?.replace('Bearer ', '')) > this.expired))
      return void response.writeHead(401).end();
    if (this.isDenying) return void response.writeHead(403).end('{"error":{"message":"no permission"}}');
    if (!this.#isThrottled) return this.#resources(request) ?? void response.writeHead(404).end();
    this.#isThrottled = false;
    return void response.writeHead(429).end();
  };
}

/** Points every address that the credential libraries know at the loopback server. */
async function isolate(context: TestContext, cloud: Cloud): Promise<{ url: string; tokenFile: string }> {
  const url = await serveProvider(context, cloud.handle);
  const tokenFile = join(testDirectory(context), 'token');
  writeFileSync(tokenFile, 'federated');
  Object.assign(process.env, {
    HTTP_PROXY: url,
    HTTPS_PROXY: url,
    NO_PROXY: '127.0.0.1',
    GCE_METADATA_HOST: url,
    METADATA_SERVER_DETECTION: 'none',
    TORCHRING_GCE_ENDPOINT: url,
    TORCHRING_AZURE_ENDPOINT: url,
    AZURE_AUTHORITY_HOST: await serveProvider(context, cloud.handle, { tls: firstIdentity }),
    AZURE_POD_IDENTITY_AUTHORITY_HOST: url,
    IDENTITY_ENDPOINT: `${url}/managed/token`,
    IDENTITY_HEADER: 'header',
    AZURE_TOKEN_CREDENTIALS: 'EnvironmentCredential',
    AZURE_TENANT_ID: 'tenant',
    AZURE_CLIENT_ID: 'client',
    AZURE_CLIENT_SECRET: 'from-environment',
  });
  return { url, tokenFile };
}

async function survivesDenialAndExpiry(provider: RunningProvider, cloud: Cloud): Promise<void> {
  const { targets } = provider;
  cloud.isDenying = true;
  await provider.until(() => /discovery_failed: .*403 Forbidden: no permission/.test(provider.problems()));
  assert.deepEqual(provider.targets, targets);
  cloud.expired = cloud.tokenRequests.length;
  cloud.isDenying = false;
  await provider.until(() => provider.problems() === '');
}

const prefixed = (prefix: string, labels: Record<string, string>): object =>
  Object.fromEntries(Object.entries(labels).map(([name, value]) => [prefix + name, value]));

const compute = '/subscriptions/sub/resourceGroups/rg/providers/Microsoft.Compute';

function azureResources({ path, query, headers }: ProviderRequest): unknown {
  const inState = (state: string): object => ({
    instanceView: { statuses: [{ code: 'ProvisioningState/succeeded' }, { code: `PowerState/${state}` }] },
  });
  const machine = (name: string, more?: object | false): object => ({
    id: `${compute}/virtualMachines/${name}`,
    name,
    location: 'westeurope',
    tags: { 'cost-center': '7' },
    properties: {
      ...more,
      hardwareProfile: { vmSize: 'B1s' },
      osProfile: { computerName: 'host' },
      storageProfile: { osDisk: { osType: 'Linux' } },
      networkProfile: { networkInterfaces: [{ id: '/nic/secondary' }, { id: `/nic/${name}` }] },
    },
  });
  const nic = (primary: boolean | undefined, privateIPAddress: string): object => ({
    properties: {
      primary,
      ipConfigurations: [
        { properties: { privateIPAddress, publicIPAddress: { properties: { ipAddress: '127.1.0.1' } } } },
      ],
    },
  });
  return {
    [`${compute}/virtualMachines`]: query.has('page')
      ? { value: [machine('web')] }
      : {
          value: [machine('deleted'), machine('deallocated')],
          nextLink: `http://${headers.host}${path}?page=2`,
        },
    [`${compute}/virtualMachineScaleSets`]: {
      value: [{ id: `${compute}/virtualMachineScaleSets/set`, name: 'set' }],
    },
    [`${compute}/virtualMachineScaleSets/set/virtualMachines`]: {
      value: [machine('set_0', query.get('$expand') === 'instanceView' && inState('stopped'))],
    },
    '/subscriptions/sub/providers/Microsoft.Compute/virtualMachines': {
      value: [
        {
          id: `${compute}/virtualMachines/WEB`,
          properties: query.has('statusOnly') ? inState('running') : {},
        },
      ],
    },
    '/nic/web': nic(true, '127.0.0.2'),
    '/nic/set_0': nic(true, '127.0.0.3'),
    '/nic/secondary': nic(false, '127.0.0.4'),
    '/nic/deallocated': nic(undefined, '127.0.0.5'),
  }[path];
}

const azureProofs = {
  OAuth: /client_secret=from-file/,
  SDK: /client_secret=from-environment/,
  ManagedIdentity: /client_id=client/,
  WorkloadIdentity: /client_assertion=federated/,
};

for (const [method, proof] of Object.entries(azureProofs)) {
  test(`Azure machines and scale sets, with ${method}`, async (context) => {
    const cloud = new Cloud(azureResources);
    const { tokenFile } = await isolate(context, cloud);
    process.env['AZURE_FEDERATED_TOKEN_FILE'] = method === 'WorkloadIdentity' ? tokenFile : '';
    const provider = runProvider(context, 'azure', {
      authentication_method: method,
      subscription_id: 'sub',
      resource_group: 'rg',
      tenant_id: 'tenant',
      client_id: 'client',
      client_secret: 'from-file',
      refresh_interval: '100ms',
      tls_config: { ca: firstIdentity.cert },
    });
    const [web, ...others] = await firstTargets(provider);
    assert.deepEqual(
      { ...web },
      {
        __address__: '127.0.0.2:80',
        ...prefixed('__meta_azure_', { subscription_id: 'sub', tenant_id: 'tenant' }),
        ...prefixed('__meta_azure_machine_', {
          id: `${compute}/virtualMachines/web`,
          name: 'web',
          computer_name: 'host',
          location: 'westeurope',
          os_type: 'Linux',
          private_ip: '127.0.0.2',
          public_ip: '127.1.0.1',
          resource_group: 'rg',
          size: 'B1s',
          state: 'running',
          tag_cost_center: '7',
        }),
      },
    );
    assert.deepEqual(
      others.map((target) => [
        target['__meta_azure_machine_scale_set'],
        target['__meta_azure_machine_state'],
      ]),
      [['set', 'stopped']],
    );
    assert.match(cloud.tokenRequests[0] ?? '', proof);
    await survivesDenialAndExpiry(provider, cloud);
  });
}

test('GCE instances', async (context) => {
  const instance = {
    id: '18446744073709551615',
    name: 'web',
    zone: 'zones/z',
    status: 'RUNNING',
    machineType: 'e2',
    labels: { 'a-b': 'c' },
    tags: { items: ['x', 'y'] },
    metadata: { items: [{ key: 'k', value: 'v' }, { key: 'empty' }] },
    networkInterfaces: [
      {
        name: 'nic0',
        network: 'n',
        subnetwork: 's',
        networkIP: '127.0.0.2',
        accessConfigs: [{ type: 'ONE_TO_ONE_NAT', natIP: '127.1.0.1' }],
      },
    ],
  };
  const cloud = new Cloud(({ path, query }) => {
    if (path !== '/compute/v1/projects/p/zones/z/instances' || query.get('filter') !== 'a = b')
      return undefined;
    return query.get('pageToken') === 'next'
      ? { items: [instance] }
      : { items: [{ id: '1', name: 'offline' }], nextPageToken: 'next' };
  });
  const { url, tokenFile } = await isolate(context, cloud);
  const credentials = {
    type: 'external_account',
    audience: 'test',
    subject_token_type: 'urn:ietf:params:oauth:token-type:jwt',
    token_url: `${url}/token`,
    credential_source: { file: tokenFile },
  };
  writeFileSync(`${tokenFile}.json`, JSON.stringify(credentials));
  process.env['GOOGLE_APPLICATION_CREDENTIALS'] = `${tokenFile}.json`;
  const provider = runProvider(context, 'gce', {
    project: 'p',
    zone: 'z',
    filter: 'a = b',
    refresh_interval: '100ms',
  });
  assert.deepEqual(
    (await firstTargets(provider)).map((target) => ({ ...target })),
    [
      {
        __address__: '127.0.0.2:80',
        ...prefixed('__meta_gce_', {
          instance_id: instance.id,
          instance_name: 'web',
          instance_status: 'RUNNING',
          interface_ipv4_nic0: '127.0.0.2',
          label_a_b: 'c',
          machine_type: 'e2',
          metadata_k: 'v',
          network: 'n',
          private_ip: '127.0.0.2',
          project: 'p',
          public_ip: '127.1.0.1',
          subnetwork: 's',
          tags: ',x,y,',
          zone: 'zones/z',
        }),
      },
    ],
  );
  assert.equal(cloud.tokenRequests.length, 1);
  await survivesDenialAndExpiry(provider, cloud);
});

test('the AWS role ec2 follows pages, and a truncated response keeps the targets', async (context) => {
  let isTruncated = false;
  const endpoint = await serveProvider(context, ({ body }) => {
    const page = body.includes('NextToken=next') ? 2 : 1;
    const instance = `<instanceId>i-${page}</instanceId><privateIpAddress>127.0.0.${page}</privateIpAddress>`;
    const start = `<DescribeInstancesResponse><reservationSet><item><instancesSet><item>${instance}</item></instancesSet></item>`;
    return isTruncated
      ? start
      : `${start}</reservationSet><nextToken>${page === 1 ? 'next' : ''}</nextToken></DescribeInstancesResponse>`;
  });
  Object.assign(process.env, { AWS_ENDPOINT_URL: endpoint, AWS_EC2_METADATA_DISABLED: 'true' });
  const provider = runProvider(context, 'aws', {
    role: 'ec2',
    endpoint,
    region: 'r',
    access_key: 'a',
    secret_key: 'b',
    refresh_interval: '50ms',
  });
  await firstTargets(provider);
  isTruncated = true;
  await provider.until(() => provider.problems() !== '');
  assert.deepEqual(
    provider.targets.map((target) => target['__address__']),
    ['127.0.0.1:80', '127.0.0.2:80'],
  );
});
