/** The labels of an ECS task. */
import { type Instance, itemsOf } from '../ec2/labels.ts';
import { hostPort, type Meta, tagMeta } from '../meta_labels.ts';

interface Tagged {
  readonly tags?: readonly { key: string; value?: string }[];
}

export interface Cluster extends Tagged {
  readonly clusterArn: string;
  readonly clusterName?: string;
}

export interface Service extends Tagged {
  readonly serviceName: string;
  readonly serviceArn?: string;
  readonly status?: string;
}

export interface Task extends Tagged {
  readonly taskArn: string;
  readonly taskDefinitionArn?: string;
  readonly group?: string;
  readonly containerInstanceArn?: string;
  readonly availabilityZone?: string;
  readonly launchType?: string;
  readonly desiredStatus?: string;
  readonly lastStatus?: string;
  readonly healthStatus?: string;
  readonly platformFamily?: string;
  readonly platformVersion?: string;
  readonly attachments?: readonly { type?: string; details?: readonly { name: string; value?: string }[] }[];
}

export interface Surroundings {
  readonly cluster: Cluster;
  /** By name. */
  readonly services: ReadonlyMap<string | undefined, Service>;
  /** By the ARN of the container instance. */
  readonly hosts: ReadonlyMap<string | undefined, Instance>;
  /** By the ID of the network interface. */
  readonly publicIps: ReadonlyMap<string | undefined, string | undefined>;
}

type TaskInterface = Partial<Record<'networkInterfaceId' | 'privateIPv4Address' | 'subnetId', string>>;

/** Only a task in the network mode awsvpc has an interface of its own. */
export function interfaceOf({ attachments }: Task): TaskInterface | undefined {
  const attached = attachments?.find(({ type }) => type === 'ElasticNetworkInterface');
  return attached && Object.fromEntries((attached.details ?? []).map(({ name, value }) => [name, value]));
}

export const serviceNameOf = ({ group = '' }: Task): string | undefined => /^service:(.+)/.exec(group)?.[1];

const tagsOf = (owner: string, tags: Tagged['tags'] = []): Meta =>
  tagMeta(`tag_${owner}_`, Object.fromEntries(tags.map(({ key, value }) => [key, value])));

/** Undefined while the task has no address. */
export function taskMeta(
  task: Task,
  { cluster, services, hosts, publicIps }: Surroundings,
  port: number,
): Meta | undefined {
  const own = interfaceOf(task);
  const host = hosts.get(task.containerInstanceArn);
  const service = services.get(serviceNameOf(task));
  const address = own ? own.privateIPv4Address : host?.privateIpAddress;
  if (!address) return undefined;
  return {
    __address__: hostPort(address, port),
    ip_address: address,
    network_mode: own ? 'awsvpc' : 'bridge',
    subnet_id: (own ?? host)?.subnetId,
    public_ip: own ? publicIps.get(own.networkInterfaceId) : host?.ipAddress,
    cluster: cluster.clusterName,
    cluster_arn: cluster.clusterArn,
    service: service?.serviceName,
    service_arn: service?.serviceArn,
    service_status: service?.status,
    task_arn: task.taskArn,
    task_definition: task.taskDefinitionArn,
    task_group: task.group,
    availability_zone: task.availabilityZone,
    launch_type: task.launchType,
    desired_status: task.desiredStatus,
    last_status: task.lastStatus,
    health_status: task.healthStatus,
    platform_family: task.platformFamily,
    platform_version: task.platformVersion,
    container_instance_arn: task.containerInstanceArn,
    ec2_instance_id: host?.instanceId,
    ec2_instance_type: host?.instanceType,
    ec2_instance_private_ip: host?.privateIpAddress,
    ec2_instance_public_ip: host?.ipAddress,
    ...tagsOf('cluster', cluster.tags),
    ...tagsOf('service', service?.tags),
    ...tagsOf('task', task.tags),
    ...tagsOf('ec2', itemsOf(host?.tagSet)),
  };
}
