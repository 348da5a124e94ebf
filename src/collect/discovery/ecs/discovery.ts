/** `ecs_sd_configs`: lists the tasks of ECS clusters, with the addresses of their interfaces and hosts from EC2. */
import { setMaxListeners } from 'node:events';
import { Gate } from '../../../lib/base/index.ts';
import { allPages, listIn } from '../api_client.ts';
import { AwsApi } from '../aws_api.ts';
import type { AwsServiceSdConfig } from '../config/clouds_aws.ts';
import { filterParameters, type InstancesPage } from '../ec2/discovery.ts';
import { itemsOf, type XmlList } from '../ec2/labels.ts';
import { ApiError, hasStatus } from '../errors.ts';
import { type ListedObject, pollingDiscovery } from '../polling.ts';
import type { DiscoveryDeps } from '../refresh.ts';
import type { Discovery } from '../target_group.ts';
import {
  type Cluster,
  interfaceOf,
  type Service,
  type Surroundings,
  serviceNameOf,
  type Task,
  taskMeta,
} from './labels.ts';

const concurrencyDefault = 20;
const waitingMax = 100_000;
/** The most that the API returns or describes in one call. */
const batchSize = 100;
const servicesBatchSize = 10;

type Ids = readonly (string | undefined)[];

interface Interfaces {
  readonly networkInterfaceSet?: XmlList<{ networkInterfaceId: string; association?: { publicIp?: string } }>;
}

export function createEcsDiscovery(config: AwsServiceSdConfig, deps: DiscoveryDeps): Discovery {
  return pollingDiscovery(config, deps, (api) => {
    const ecs = new AwsApi('ecs', config, api, deps);
    const ec2 = new AwsApi('ec2', { ...config, endpoint: '' }, api, deps);
    let known = new Map<string, readonly ListedObject[]>();
    return {
      async list(stop, onFailure) {
        // A failure that concerns all clusters ends the other requests.
        const ended = new AbortController();
        const signal = AbortSignal.any([stop, ended.signal]);
        setMaxListeners(0, signal);
        try {
          const clusters = await new Refresh(config, ecs, ec2, signal).clusters();
          const refusals = clusters.flatMap(({ refusal }) => refusal ?? []);
          if (refusals[0] !== undefined && refusals.length === clusters.length) throw refusals[0];
          for (const refusal of refusals) onFailure(refusal);
          known = new Map(clusters.map(({ id, tasks }) => [id, tasks ?? known.get(id) ?? []]));
          return [...known.values()].flat();
        } catch (error) {
          ecs.reset();
          ec2.reset();
          throw error;
        } finally {
          ended.abort();
        }
      },
    };
  });
}

/** Has either the tasks or a refusal. */
interface ListedCluster {
  readonly id: string;
  readonly tasks?: readonly ListedObject[];
  readonly refusal?: ApiError;
}

/** Such as a missing permission, which may concern only one cluster. */
const isDenial = (error: unknown): error is ApiError => hasStatus(error, 400) || hasStatus(error, 403);

class Refresh {
  readonly #config: AwsServiceSdConfig;
  readonly #ecs: AwsApi;
  readonly #ec2: AwsApi;
  readonly #signal: AbortSignal;
  readonly #gate: Gate;

  constructor(config: AwsServiceSdConfig, ecs: AwsApi, ec2: AwsApi, signal: AbortSignal) {
    this.#config = config;
    this.#ecs = ecs;
    this.#ec2 = ec2;
    this.#signal = signal;
    this.#gate = new Gate({
      max: config.requestConcurrency > 0 ? config.requestConcurrency : concurrencyDefault,
      waitingMax,
      whenFull: () => new ApiError(0, `listing the tasks needs more than ${waitingMax} requests`),
    });
  }

  async clusters(): Promise<ListedCluster[]> {
    const named = this.#config.clusters;
    const ids = named.length > 0 ? named : await this.#list('ListClusters', 'clusterArns');
    // One forbidden cluster fails the call for all.
    const described = await this.#describe<Cluster>('DescribeClusters', 'clusters', ids).catch((error) =>
      isDenial(error) ? undefined : Promise.reject(error),
    );
    return Promise.all(ids.map((id) => this.#cluster(id, described)));
  }

  async #cluster(id: string, described: readonly Cluster[] | undefined): Promise<ListedCluster> {
    try {
      const clusters = described ?? (await this.#describe<Cluster>('DescribeClusters', 'clusters', [id]));
      const cluster = clusters.find((one) => one.clusterArn === id || one.clusterName === id);
      if (cluster !== undefined) return { id, tasks: await this.#tasksOf(cluster) };
      if (!this.#config.clusters.includes(id)) return { id, tasks: [] };
      return { id, refusal: new ApiError(404, `the ECS cluster "${id}" does not exist`) };
    } catch (error) {
      if (!isDenial(error)) throw error;
      return {
        id,
        refusal: new ApiError(error.status, `the ECS cluster "${id}" cannot be listed: ${error.message}`),
      };
    }
  }

  async #tasksOf(cluster: Cluster): Promise<ListedObject[]> {
    const { clusterArn } = cluster;
    const region = await this.#ecs.region(this.#signal);
    const arns = await this.#list('ListTasks', 'taskArns', clusterArn);
    const tasks = await this.#describe<Task>('DescribeTasks', 'tasks', arns, clusterArn);
    const [services, hosts, publicIps] = await Promise.all([
      this.#describe<Service>('DescribeServices', 'services', tasks.map(serviceNameOf), clusterArn),
      this.#hosts(tasks, clusterArn),
      this.#publicIps(tasks),
    ]);
    const around = {
      cluster,
      services: new Map(services.map((one) => [one.serviceName, one])),
      hosts,
      publicIps,
    };
    return tasks.flatMap((task) => {
      const meta = taskMeta(task, around, this.#config.port);
      return meta === undefined ? [] : { id: task.taskArn, targets: [{ ...meta, region }] };
    });
  }

  async #hosts(tasks: readonly Task[], cluster: string): Promise<Surroundings['hosts']> {
    const arns = tasks.map((task) => task.containerInstanceArn);
    const hosts = await this.#describe<{ containerInstanceArn: string; ec2InstanceId: string }>(
      'DescribeContainerInstances',
      'containerInstances',
      arns,
      cluster,
    );
    const ids = hosts.map((host) => host.ec2InstanceId);
    const instances = (await this.#find<InstancesPage>('DescribeInstances', 'instance-id', ids))
      .flatMap((page) => itemsOf(page.reservationSet))
      .flatMap((reservation) => itemsOf(reservation.instancesSet));
    const byId = new Map(instances.map((one) => [one.instanceId, one]));
    return new Map(
      hosts.map(({ containerInstanceArn, ec2InstanceId: instanceId }) => [
        containerInstanceArn,
        byId.get(instanceId) ?? { instanceId },
      ]),
    );
  }

  async #publicIps(tasks: readonly Task[]): Promise<Surroundings['publicIps']> {
    const ids = tasks.map((task) => interfaceOf(task)?.networkInterfaceId);
    const pages = await this.#find<Interfaces>('DescribeNetworkInterfaces', 'network-interface-id', ids);
    const interfaces = pages.flatMap((page) => itemsOf(page.networkInterfaceSet));
    return new Map(interfaces.map((one) => [one.networkInterfaceId, one.association?.publicIp]));
  }

  /** By a filter, because a list of IDs fails as a whole if one has just been deleted. */
  #find<Page>(action: string, name: string, ids: Ids): Promise<Page[]> {
    return inBatches(ids, batchSize, async (values) => {
      const parameters = filterParameters([{ name, values }]);
      // The copy keeps label values from retaining the whole response, of which they are slices.
      return structuredClone(
        await this.#limited(() => this.#ec2.query<Page>(action, parameters, this.#signal)),
      );
    });
  }

  #list(action: string, field: string, cluster?: string): Promise<string[]> {
    return allPages(async (token) => {
      const page = await this.#call(action, {
        cluster,
        maxResults: batchSize,
        nextToken: token || undefined,
      });
      return { items: listIn<string>(page, field), next: page.nextToken };
    });
  }

  /** `field` has the IDs in the request, and their descriptions in the response. */
  async #describe<T>(action: string, field: string, ids: Ids, cluster?: string): Promise<T[]> {
    const pages = await inBatches(ids, field === 'services' ? servicesBatchSize : batchSize, (batch) =>
      this.#call(action, { cluster, [field]: batch, include: ['TAGS'] }),
    );
    return pages.flatMap((page) => listIn<T>(page, field));
  }

  #call(action: string, input: object): Promise<{ nextToken?: string }> {
    return this.#limited(() =>
      this.#ecs.json(`AmazonEC2ContainerServiceV20141113.${action}`, input, this.#signal),
    );
  }

  async #limited<T>(request: () => Promise<T>): Promise<T> {
    await this.#gate.enter(this.#signal);
    return request().finally(() => this.#gate.leave());
  }
}

function inBatches<T>(ids: Ids, size: number, request: (batch: string[]) => Promise<T>): Promise<T[]> {
  const distinct = [...new Set(ids)].filter((id) => id !== undefined);
  const batches = Map.groupBy(distinct, (_, index) => Math.floor(index / size));
  return Promise.all([...batches.values()].map(request));
}
