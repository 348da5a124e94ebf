/** All Kubernetes roles against a real API server, compared with Prometheus. */
import assert from 'node:assert/strict';
import { once } from 'node:events';
import { readFileSync } from 'node:fs';
import type { IncomingMessage } from 'node:http';
import { request } from 'node:https';
import { join } from 'node:path';
import { text } from 'node:stream/consumers';
import { test } from 'node:test';
import { type Service, skipWithoutServices, startService } from '../services.ts';
import { compareDiscovery } from './comparison.ts';

async function call({ url, directory }: Service, method: string, path: string, body?: object): Promise<void> {
  const headers = {
    authorization: `Bearer ${readFileSync(join(directory, 'token'))}`,
    'content-type': method === 'PATCH' ? 'application/merge-patch+json' : 'application/json',
  };
  const sent = request(url + path, {
    method,
    headers,
    agent: false,
    ca: readFileSync(join(directory, 'ca.crt')),
  }).end(JSON.stringify(body));
  const [response] = (await once(sent, 'response')) as [IncomingMessage];
  assert.ok(Number(response.statusCode) < 300, await text(response));
}

const core = '/api/v1/namespaces/default';
const metadata = {
  name: 'web',
  labels: { 'kubernetes.io/service-name': 'web', empty: '' },
  annotations: { 'a.b/c': 'ü "x"' },
};
const backend = {
  nodeName: 'web',
  hostname: 'host',
  targetRef: { kind: 'Pod', name: 'web', namespace: 'default' },
};
const ports = [{ name: 'http', port: 80, appProtocol: 'http' }];
const paths = [
  { path: '/a', pathType: 'Prefix', backend: { service: { name: 'web', port: { number: 80 } } } },
];

const objects: readonly [string, object][] = [
  [
    '/api/v1/nodes',
    {
      spec: { providerID: 'p' },
      status: {
        addresses: [
          { type: 'Hostname', address: 'localhost' },
          { type: 'InternalIP', address: '::1' },
        ],
        daemonEndpoints: { kubeletEndpoint: { Port: 10250 } },
      },
    },
  ],
  [
    `${core}/pods`,
    {
      metadata: {
        ...metadata,
        ownerReferences: [
          { apiVersion: 'apps/v1', kind: 'ReplicaSet', name: 'set', uid: '1', controller: true },
        ],
      },
      spec: {
        nodeName: 'web',
        initContainers: [{ name: 'init', image: 'i', ports: [{ containerPort: 70 }] }],
        containers: [
          {
            name: 'app',
            image: 'a',
            ports: [
              { name: 'http', containerPort: 80 },
              { containerPort: 53, protocol: 'UDP' },
            ],
          },
          { name: 'portless', image: 'b' },
        ],
      },
    },
  ],
  [`${core}/pods`, { metadata: { name: 'pending' }, spec: { containers: [{ name: 'app', image: 'a' }] } }],
  [`${core}/services`, { spec: { ports, type: 'LoadBalancer', loadBalancerIP: '127.0.0.9' } }],
  [
    `${core}/services`,
    { metadata: { name: 'external' }, spec: { ports, type: 'ExternalName', externalName: 'a.test' } },
  ],
  [
    `${core}/endpoints`,
    {
      subsets: [
        { ports, addresses: [{ ip: '192.0.2.1', ...backend }], notReadyAddresses: [{ ip: '192.0.2.2' }] },
      ],
    },
  ],
  [
    '/apis/discovery.k8s.io/v1/namespaces/default/endpointslices',
    {
      addressType: 'IPv4',
      ports: [...ports, { name: 'any' }],
      endpoints: [
        { addresses: ['192.0.2.1'], zone: 'z', conditions: { ready: true, terminating: false }, ...backend },
      ],
    },
  ],
  [
    '/apis/networking.k8s.io/v1/namespaces/default/ingresses',
    {
      spec: {
        ingressClassName: 'c',
        tls: [{ hosts: ['*.a.test'] }],
        rules: [{ host: 'x.a.test', http: { paths } }, { host: 'x.y.a.test' }],
      },
    },
  ],
];

test('Kubernetes labels through create, change, delete and a restart', {
  skip: skipWithoutServices,
}, async (context) => {
  const server = await startService(context, 'kubernetes');
  for (const [path, object] of objects) await call(server, 'POST', path, { metadata, ...object });
  const status = {
    phase: 'Running',
    podIP: '127.0.0.2',
    hostIP: '127.0.0.1',
    conditions: [{ type: 'Ready', status: 'True' }],
    containerStatuses: [{ name: 'app', containerID: 'c://1' }],
  };
  await call(server, 'PATCH', `${core}/pods/web/status`, { status });
  const job = (settings: object): object => ({
    kubernetes_sd_configs: [
      {
        api_server: server.url,
        bearer_token_file: join(server.directory, 'token'),
        tls_config: { ca_file: join(server.directory, 'ca.crt') },
        ...settings,
      },
    ],
  });
  const roles = ['node', 'pod', 'service', 'endpoints', 'endpointslice', 'ingress'];
  const jobs = {
    ...Object.fromEntries(roles.map((role) => [role, job({ role, attach_metadata: { node: true } })])),
    selected: job({
      role: 'service',
      namespaces: { names: ['default', 'none'] },
      selectors: [{ role: 'service', label: '!empty', field: 'metadata.name!=kubernetes' }],
    }),
  };
  const comparison = await compareDiscovery(context, jobs);
  await comparison.agree(...Object.keys(jobs).map((name) => `job=${name}`));

  await call(server, 'DELETE', `${core}/services/external`);
  await call(server, 'PATCH', `${core}/pods/pending/status`, { status: { podIP: '127.0.0.3' } });
  await call(server, 'PATCH', '/api/v1/nodes/web', { metadata: { labels: { step: 'changed' } } });
  await comparison.agree('step=changed', '127.0.0.3');

  await comparison.restart(server);
  await call(server, 'PATCH', `${core}/services/web`, { metadata: { labels: { step: 'restarted' } } });
  await comparison.agree('step=restarted');
});
