/** Docker and Swarm discovery against a stand-in daemon: `check service-discovery` prints what promtool prints. */
import assert from 'node:assert/strict';
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { test } from 'node:test';
import { checkDiscovery } from '../../../../src/cli/commands/check/discovery.ts';
import { serveProvider } from '../../../e2e/discovery/provider.ts';
import { testDirectory } from '../../../harness/nodes.ts';
import { type LabelRecord, labelText } from '../compare.ts';
import { realTool, skipWithoutPeers } from '../programs.ts';

const Labels = { 'a.b': 'c' };
const Ports = [
  { Name: 'http', Protocol: 'tcp', PublishedPort: 8080, PublishMode: 'ingress' },
  { Protocol: 'udp', PublishedPort: 53 },
];
const VirtualIPs = [{ NetworkID: 'n', Addr: '127.0.1.1/24' }];
const ContainerSpec = { Image: 'i', Hostname: 'h', Labels };
const NetworksAttachments = [{ Network: { ID: 'n' }, Addresses: ['127.0.1.2/24'] }];
const container = (Id: string, NetworkMode: string, Networks: object): object => ({
  Id,
  Names: [`/${Id}`],
  Labels,
  HostConfig: { NetworkMode },
  NetworkSettings: { Networks },
});

const resources: Record<string, object[]> = {
  networks: [{ Id: 'n', Name: 'net', Scope: 'swarm', Ingress: true, Labels }],
  json: [
    {
      ...container('web', 'bridge', {
        z: { NetworkID: 'z', IPAddress: '127.0.0.3' },
        net: { NetworkID: 'n', IPAddress: '127.0.0.2' },
      }),
      Ports: [
        { Type: 'tcp', PrivatePort: 81, PublicPort: 8081, IP: '127.0.0.1' },
        { Type: 'tcp', PrivatePort: 82 },
        { Type: 'udp', PrivatePort: 53 },
      ],
    },
    container('sidecar', 'container:web', {}),
    container('agent', 'host', { host: { NetworkID: 'h' } }),
  ],
  nodes: [
    {
      ID: 'm',
      Spec: { Role: 'manager', Availability: 'active', Labels },
      Description: {
        Hostname: 'h',
        Platform: { Architecture: 'x86_64', OS: 'linux' },
        Engine: { EngineVersion: '28' },
      },
      Status: { State: 'ready', Addr: '127.0.0.4' },
      ManagerStatus: { Reachability: 'reachable', Addr: '127.0.0.4:2377' },
    },
  ],
  services: [
    {
      ID: 's',
      Spec: { Name: 's', Labels, Mode: { Replicated: {} }, TaskTemplate: { ContainerSpec } },
      UpdateStatus: { State: 'paused' },
      Endpoint: { Ports, VirtualIPs },
    },
    {
      ID: 'g',
      Spec: { Name: 'g', Mode: { Global: {} }, TaskTemplate: { ContainerSpec } },
      Endpoint: { VirtualIPs },
    },
  ],
  tasks: [
    {
      ID: 't',
      ServiceID: 's',
      NodeID: 'm',
      Slot: 2,
      DesiredState: 'running',
      Spec: { ContainerSpec },
      Status: { State: 'running', ContainerStatus: { ContainerID: 'c' }, PortStatus: { Ports } },
      NetworksAttachments,
    },
    { ID: 'u', ServiceID: 'g', NetworksAttachments },
  ],
};

async function check(file: string, job: string): Promise<{ exitCode: number; output: string }> {
  let output = '';
  const write = (text: string): void => {
    output += text;
  };
  const exitCode = await checkDiscovery(file, job, 30_000, { out: write, error: write });
  return { exitCode, output };
}

const results = ({ output }: { output: string }): string[] =>
  (JSON.parse(output) as { discoveredLabels: LabelRecord; labels: LabelRecord }[])
    .map(({ discoveredLabels, labels }) => labelText(discoveredLabels) + labelText(labels))
    .sort();

test('containers, nodes, services and tasks', { skip: skipWithoutPeers }, async (context) => {
  const directory = testDirectory(context);
  const filters = new Set<string | null>();
  const host = await serveProvider(
    context,
    ({ path, query }, response) => {
      if (query.has('filters')) filters.add(query.get('filters'));
      response.setHeader('api-version', '1.44');
      return resources[path.replace(/.*\//, '')] ?? 'OK';
    },
    { socket: join(directory, 'test.sock') },
  );
  const job = {
    job_name: 'docker',
    docker_sd_configs: [
      { host, filters: [{ name: 'label', values: ['a', 'b'] }] },
      { host, match_first_network: false, port: 90 },
    ],
    dockerswarm_sd_configs: ['nodes', 'services', 'tasks'].map((role) => ({ host, role })),
  };
  const file = join(directory, 'prometheus.yml');
  writeFileSync(file, JSON.stringify({ scrape_configs: [job] }));
  const real = await realTool('promtool', ['check', 'service-discovery', '--timeout=5s', file, 'docker']);
  assert.equal(real.exitCode, 0, real.output);
  assert.equal(results(real).length, 14);
  assert.deepEqual(results(await check(file, 'docker')), results(real));
  assert.deepEqual([...filters], ['{"label":{"a":true,"b":true}}']);
});

test('an unknown job and an unsupported mechanism fail the check', async (context) => {
  const file = join(testDirectory(context), 'prometheus.yml');
  writeFileSync(file, 'scrape_configs: [{job_name: a, kuma_sd_configs: [{server: "http://127.0.0.1:1"}]}]');
  assert.deepEqual(await check(file, 'b'), { exitCode: 1, output: 'Job b not found. Select one of:\n\ta\n' });
  assert.deepEqual(await check(file, 'a'), {
    exitCode: 1,
    output: '[]\nFAILED: kuma_sd_configs is not supported yet\n',
  });
});
