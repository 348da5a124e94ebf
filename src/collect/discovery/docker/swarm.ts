/** `dockerswarm_sd_configs`: the roles nodes, services and tasks. */
import type { DockerSwarmSdConfig } from '../config/hosts.ts';
import { hostPort, type Meta, type Tags, tagMeta } from '../meta_labels.ts';
import type { ListedObject } from '../polling.ts';
import type { DiscoveryDeps } from '../refresh.ts';
import type { Discovery } from '../target_group.ts';
import { engineDiscovery, type ListResource, listNetworks } from './engine.ts';

interface Port {
  readonly Name?: string;
  readonly Protocol?: string;
  readonly PublishedPort?: number;
  readonly PublishMode?: string;
}

interface Node {
  readonly ID: string;
  readonly Spec?: { Role?: string; Availability?: string; Labels?: Tags };
  readonly Description?: {
    Hostname?: string;
    Platform?: { Architecture?: string; OS?: string };
    Engine?: { EngineVersion?: string };
  };
  readonly Status?: { State?: string; Addr?: string };
  readonly ManagerStatus?: { Leader?: boolean; Reachability?: string; Addr?: string };
}

interface TaskSpec {
  readonly ContainerSpec?: { Hostname?: string; Image?: string; Labels?: Tags };
}

interface Service {
  readonly ID: string;
  readonly Spec?: {
    Name?: string;
    Labels?: Tags;
    Mode?: { Global?: object; Replicated?: object };
    TaskTemplate?: TaskSpec;
  };
  readonly UpdateStatus?: { State?: string };
  readonly Endpoint?: { Ports?: Port[]; VirtualIPs?: { NetworkID: string; Addr?: string }[] };
}

interface Task {
  readonly ID: string;
  readonly ServiceID?: string;
  readonly NodeID?: string;
  readonly Slot?: number;
  readonly DesiredState?: string;
  readonly Spec?: TaskSpec;
  readonly Status?: {
    State?: string;
    ContainerStatus?: { ContainerID?: string };
    PortStatus?: { Ports?: Port[] };
  };
  readonly NetworksAttachments?: { Network: { ID: string }; Addresses?: string[] }[];
}

export function createSwarmDiscovery(config: DockerSwarmSdConfig, deps: DiscoveryDeps): Discovery {
  return engineDiscovery(config, deps, (list) => {
    if (config.role === 'nodes') return listNodes(list, config);
    return config.role === 'services' ? listServices(list, config) : listTasks(list, config);
  });
}

const nodeMeta = ({ ID, Spec, Description, Status }: Node): Meta => ({
  node_id: ID,
  node_role: Spec?.Role,
  node_availability: Spec?.Availability,
  node_hostname: Description?.Hostname,
  node_platform_architecture: Description?.Platform?.Architecture,
  node_platform_os: Description?.Platform?.OS,
  node_status: Status?.State,
  node_address: Status?.Addr,
  ...tagMeta('node_label_', Spec?.Labels),
});

const serviceMeta = ({ ID, Spec }: Service): Meta => ({
  service_id: ID,
  service_name: Spec?.Name,
  service_mode: Spec?.Mode?.Global ? 'global' : Spec?.Mode?.Replicated && 'replicated',
  ...tagMeta('service_label_', Spec?.Labels),
});

const tcpPorts = (ports: Port[] | undefined): Port[] =>
  (ports ?? []).filter(({ Protocol }) => Protocol === 'tcp');
const addressOf = (cidr: string, port: Port): string =>
  hostPort(cidr.replace(/\/\d+$/, ''), port.PublishedPort ?? 0);

function servicePorts(service: Service | undefined, fallback: number): Port[] {
  const ports = tcpPorts(service?.Endpoint?.Ports);
  return ports.length > 0 ? ports : [{ PublishedPort: fallback }];
}

async function listNodes(list: ListResource, config: DockerSwarmSdConfig): Promise<ListedObject[]> {
  return (await list<Node>('nodes', config.filters)).map((node) => {
    const manager = node.ManagerStatus;
    const target = {
      ...nodeMeta(node),
      __address__: hostPort(node.Status?.Addr ?? '', config.port),
      node_engine_version: node.Description?.Engine?.EngineVersion,
      node_manager_leader: manager && manager.Leader === true,
      node_manager_reachability: manager?.Reachability,
      node_manager_address: manager?.Addr,
    };
    return { id: node.ID, targets: [target] };
  });
}

async function listServices(list: ListResource, config: DockerSwarmSdConfig): Promise<ListedObject[]> {
  const services = await list<Service>('services', config.filters);
  const networks = await listNetworks(list);
  return services.map((service) => {
    const container = service.Spec?.TaskTemplate?.ContainerSpec;
    const targets = (service.Endpoint?.VirtualIPs ?? []).flatMap(({ NetworkID, Addr }) => {
      if (!Addr) return [];
      return servicePorts(service, config.port).map((port) => ({
        ...serviceMeta(service),
        ...networks.get(NetworkID),
        __address__: addressOf(Addr, port),
        service_endpoint_port_name: port.Name,
        service_endpoint_port_publish_mode: port.PublishMode,
        service_task_container_hostname: container?.Hostname,
        service_task_container_image: container?.Image,
        service_updating_status: service.UpdateStatus?.State,
      }));
    });
    return { id: service.ID, targets };
  });
}

async function listTasks(list: ListResource, config: DockerSwarmSdConfig): Promise<ListedObject[]> {
  const tasks = await list<Task>('tasks', config.filters);
  const services = new Map((await list<Service>('services')).map((service) => [service.ID, service]));
  const nodes = new Map((await list<Node>('nodes')).map((node) => [node.ID, node]));
  const networks = await listNetworks(list);
  return tasks.map((task) => {
    const service = services.get(task.ServiceID ?? '');
    const node = nodes.get(task.NodeID ?? '');
    const target = (host: string, port: Port, network?: Meta): Meta => ({
      __address__: addressOf(host, port),
      task_id: task.ID,
      task_desired_state: task.DesiredState,
      task_state: task.Status?.State,
      task_slot: task.Slot ?? 0,
      task_container_id: task.Status?.ContainerStatus?.ContainerID,
      task_port_publish_mode: port.PublishMode,
      ...tagMeta('container_label_', task.Spec?.ContainerSpec?.Labels),
      ...(service && serviceMeta(service)),
      ...(node && nodeMeta(node)),
      ...network,
    });
    const onHost = tcpPorts(task.Status?.PortStatus?.Ports).map((port) =>
      target(node?.Status?.Addr ?? '', port),
    );
    const onNetworks = (task.NetworksAttachments ?? []).flatMap(({ Network, Addresses = [] }) =>
      Addresses.flatMap((address) =>
        servicePorts(service, config.port).map((port) => target(address, port, networks.get(Network.ID))),
      ),
    );
    return { id: task.ID, targets: [...onHost, ...onNetworks] };
  });
}
