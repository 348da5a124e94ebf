/** Network partitions of a compose project, made with a second Docker network. */
import type { ComposeProject } from './compose_project.ts';

/** Gives the project a fixed subnet, without which a container cannot get its address back. Call it before the start. */
export async function preparePartitions(project: ComposeProject): Promise<void> {
  const { dockerode } = project.client.container;
  const Name = `${project.name}_default`;
  const probe = await dockerode.createNetwork({ Name });
  const Subnet = (await probe.inspect()).IPAM?.Config?.[0]?.Subnet;
  await probe.remove();
  // At once, before another project takes the subnet. With these labels Compose adopts the network, and removes it.
  const Labels = { 'com.docker.compose.project': project.name, 'com.docker.compose.network': 'default' };
  await dockerode.createNetwork({ Name, Labels, IPAM: { Driver: 'default', Config: [{ Subnet }] } });
}

/** Runs `action` while a node reaches the observer, but neither the other nodes nor the proxy. */
export async function whileCutOff(
  project: ComposeProject,
  node: string,
  action: () => Promise<void>,
): Promise<void> {
  const { dockerode } = project.client.container;
  const mainName = `${project.name}_default`;
  const main = dockerode.getNetwork(mainName);
  const { Id: Container, NetworkSettings } = await project.container(node).inspect();
  const { IPAddress = '', Aliases } = NetworkSettings.Networks[mainName] ?? {};
  const observer = project.container('observer-1').id;
  // Its name sorts after "default", so the observer keeps its published port.
  const island = await dockerode.createNetwork({ Name: `${project.name}_island` });
  await island.connect({ Container: observer, EndpointConfig: { Aliases: ['observer'] } });
  await island.connect({ Container });
  await main.disconnect({ Container });
  try {
    await action();
  } finally {
    await main.connect({ Container, EndpointConfig: { Aliases, IPAMConfig: { IPv4Address: IPAddress } } });
    await island.disconnect({ Container });
    await island.disconnect({ Container: observer });
    await island.remove();
  }
}
