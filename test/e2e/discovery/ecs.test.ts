/** ECS against loopback servers with the limits of its API. */
import assert from 'node:assert/strict';
import { type TestContext, test } from 'node:test';
import { isolateAws } from '../../../src/lib/base/testing/aws.ts';
import { firstTargets, runProvider, serveProvider } from './provider.ts';

const tags = (value: string) => [{ key: 'cost-center', value }];
const attached = (details: Record<string, string>) => [
  { type: 'ServiceConnect' },
  {
    type: 'ElasticNetworkInterface',
    details: Object.entries(details).map(([name, value]) => ({ name, value })),
  },
];
const tasks = [
  {
    taskArn: 'fargate',
    taskDefinitionArn: 'web:1',
    group: 'service:web',
    availabilityZone: 'r1',
    launchType: 'FARGATE',
    desiredStatus: 'RUNNING',
    lastStatus: 'PENDING',
    healthStatus: 'HEALTHY',
    platformFamily: 'Linux',
    platformVersion: '1.4.0',
    tags: tags('t'),
    attachments: attached({ privateIPv4Address: '127.0.0.2', subnetId: 'own', networkInterfaceId: 'eni-1' }),
  },
  { taskArn: 'bridged', group: 'family:job', containerInstanceArn: 'host' },
  { taskArn: 'provisioning', containerInstanceArn: 'host', attachments: attached({ subnetId: 'own' }) },
  ...Array.from({ length: 150 }, (_, i) => ({
    taskArn: `task-${i}`,
    group: `service:${i}`,
    containerInstanceArn: 'host',
  })),
];

type Input = Record<'clusters' | 'tasks' | 'services' | 'containerInstances', string[]> & {
  nextToken?: string;
};

const actions: Record<string, (input: Input) => object | false> = {
  ListClusters: () => ({ clusterArns: ['arn:prod'] }),
  DescribeClusters: () => ({ clusters: [{ clusterArn: 'arn:prod', clusterName: 'prod', tags: tags('c') }] }),
  ListTasks: ({ nextToken }) => ({
    taskArns: (nextToken ? tasks.slice(100) : tasks.slice(0, 100)).map(({ taskArn }) => taskArn),
    nextToken: nextToken ? null : 'more',
  }),
  DescribeTasks: (input) =>
    input.tasks.length <= 100 && { tasks: tasks.filter(({ taskArn }) => input.tasks.includes(taskArn)) },
  DescribeServices: ({ services }) =>
    services.length <= 10 && {
      services: services.map((name) => ({
        serviceName: name,
        serviceArn: `arn:${name}`,
        status: 'ACTIVE',
        tags: tags('s'),
      })),
    },
  DescribeContainerInstances: ({ containerInstances }) => ({
    containerInstances: containerInstances.map((arn) => ({
      containerInstanceArn: arn,
      ec2InstanceId: 'i-1',
    })),
  }),
};

const ec2Objects: Record<string, string> = {
  'instance-id=i-1': `<reservationSet><item><instancesSet><item><instanceId>i-1</instanceId><instanceType>m5</instanceType>
    <privateIpAddress>127.0.0.3</privateIpAddress><ipAddress>127.1.0.3</ipAddress><subnetId>hosts</subnetId>
    <tagSet><item><key>Name</key><value>h</value></item></tagSet></item></instancesSet></item></reservationSet>`,
  'network-interface-id=eni-1': `<networkInterfaceSet><item><networkInterfaceId>eni-1</networkInterfaceId>
    <association><publicIp>127.1.0.2</publicIp></association></item></networkInterfaceSet>`,
};

async function startAws(context: TestContext) {
  const aws = { throttled: 1, denied: '', running: 0, runningMax: 0 };
  isolateAws();
  process.env['AWS_ENDPOINT_URL'] = await serveProvider(context, ({ body }) => {
    const form = new URLSearchParams(body);
    const root = `${form.get('Action')}Response`;
    return `<${root}>${ec2Objects[`${form.get('Filter.1.Name')}=${form.get('Filter.1.Value.1')}`]}</${root}>`;
  });
  const endpoint = await serveProvider(context, ({ headers, body }, response) => {
    if (aws.throttled-- > 0) return void response.writeHead(400).end('{"__type":"ThrottlingException"}');
    const action = String(headers['x-amz-target']).replace('AmazonEC2ContainerServiceV20141113.', '');
    const isAllowed = action !== aws.denied && headers.authorization?.includes('/r/ecs/aws4_request');
    const result = isAllowed && actions[action]?.(JSON.parse(body));
    aws.runningMax = Math.max(aws.runningMax, ++aws.running);
    return void setTimeout(() => {
      aws.running--;
      response
        .writeHead(result ? 200 : 400)
        .end(JSON.stringify(result || { message: `${action} is refused` }));
    }, 10);
  });
  return { aws, settings: { endpoint, region: 'r', refresh_interval: '100ms' } };
}

test('tasks on Fargate and EC2; a failed call keeps the targets', async (context) => {
  const { aws, settings } = await startAws(context);
  const provider = runProvider(context, 'ecs', { ...settings, port: 81, request_concurrency: 2 });
  const [fargate, bridged] = (await firstTargets(provider)).map((labels) =>
    Object.entries(labels).map((pair) => pair.join('=').replace('__meta_ecs_', '')),
  );
  assert.deepEqual(
    fargate,
    `__address__=127.0.0.2:81 availability_zone=r1 cluster=prod cluster_arn=arn:prod desired_status=RUNNING health_status=HEALTHY
    ip_address=127.0.0.2 last_status=PENDING launch_type=FARGATE network_mode=awsvpc platform_family=Linux platform_version=1.4.0
    public_ip=127.1.0.2 region=r service=web service_arn=arn:web service_status=ACTIVE subnet_id=own tag_cluster_cost_center=c
    tag_service_cost_center=s tag_task_cost_center=t task_arn=fargate task_definition=web:1 task_group=service:web`.split(
      /\s+/,
    ),
  );
  assert.deepEqual(
    bridged,
    `__address__=127.0.0.3:81 cluster=prod cluster_arn=arn:prod container_instance_arn=host ec2_instance_id=i-1
    ec2_instance_private_ip=127.0.0.3 ec2_instance_public_ip=127.1.0.3 ec2_instance_type=m5 ip_address=127.0.0.3 network_mode=bridge
    public_ip=127.1.0.3 region=r subnet_id=hosts tag_cluster_cost_center=c tag_ec2_Name=h task_arn=bridged task_group=family:job`.split(
      /\s+/,
    ),
  );
  assert.ok(aws.runningMax <= 2);
  aws.denied = 'DescribeServices';
  await provider.until(() => provider.problems().includes('DescribeServices is refused'));
  assert.equal(provider.targets.length, 152);
});

test('the AWS role ecs takes names of clusters, and reports one that does not exist', async (context) => {
  const { aws, settings } = await startAws(context);
  aws.denied = 'ListClusters';
  const run = (name: string) => runProvider(context, 'aws', { ...settings, role: 'ecs', clusters: [name] });
  assert.equal((await firstTargets(run('prod'))).length, 152);
  const mistyped = run('prd');
  await mistyped.until(() => mistyped.problems().includes('the ECS cluster "prd" does not exist'));
});

test('100 clusters are listed under a rate limit and despite a 500; forbidden ones are named', async (context) => {
  await startAws(context);
  const names = Array.from({ length: 100 }, (_, i) => `c${i}`);
  const forbidden = new Set(['DescribeClusters c7', 'ListTasks c8']);
  // One bucket of 50 requests for all actions, refilled with 20 a second.
  let [tokens, filledAtMs, accepted, throttled] = [50, performance.now(), 0, 0];
  const endpoint = await serveProvider(context, ({ headers, body }, response) => {
    tokens = Math.min(50, tokens + (performance.now() - filledAtMs) / 50);
    filledAtMs = performance.now();
    if (tokens < 1) {
      throttled++;
      return void response.writeHead(400).end('{"__type":"ThrottlingException"}');
    }
    tokens--;
    if (++accepted === 30) return void response.writeHead(500).end();
    const action = String(headers['x-amz-target']).split('.')[1];
    const { cluster, clusters = [cluster] } = JSON.parse(body) as { cluster: string; clusters?: string[] };
    if (clusters.some((name) => forbidden.has(`${action} ${name}`)))
      return void response.writeHead(400).end('{"__type":"AccessDeniedException"}');
    return {
      clusterArns: names,
      clusters: clusters.map((name) => ({ clusterArn: name, clusterName: name })),
      taskArns: [cluster],
      tasks: [{ taskArn: cluster, attachments: attached({ privateIPv4Address: '127.0.0.2' }) }],
    };
  });
  const provider = runProvider(context, 'ecs', { endpoint, region: 'r', refresh_interval: '100ms' });
  const named = () => provider.problems().match(/c\d+(?=" cannot be listed.*AccessDenied)/g);
  await provider.until(() => provider.problems() !== '');
  assert.deepEqual([provider.targets.length, named()], [98, ['c7', 'c8']], provider.problems());
  assert.ok(throttled < accepted / 4, `${throttled} requests were throttled, and ${accepted} accepted`);

  names.length = 10;
  forbidden.clear();
  forbidden.add('DescribeTasks c1');
  await provider.until(() => String(named()) === 'c1' && provider.targets.length === 10);
});
