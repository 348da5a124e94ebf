/** The labels of an EC2 instance. */
import { enclosed, enclosedIfAny, hostPort, type Meta, tagMeta } from '../meta_labels.ts';

export interface XmlList<T> {
  readonly item?: readonly T[];
}

export const itemsOf = <T>(list: XmlList<T> | undefined): readonly T[] => list?.item ?? [];

interface NetworkInterface {
  readonly subnetId?: string;
  readonly attachment?: { deviceIndex?: string };
  readonly ipv6AddressesSet?: XmlList<{ ipv6Address: string; isPrimaryIpv6?: string }>;
}

export interface Instance {
  readonly instanceId: string;
  readonly imageId?: string;
  readonly architecture?: string;
  readonly instanceType?: string;
  readonly instanceLifecycle?: string;
  readonly instanceState?: { name?: string };
  readonly platform?: string;
  readonly placement?: { availabilityZone?: string };
  readonly privateIpAddress?: string;
  readonly privateDnsName?: string;
  readonly ipAddress?: string;
  readonly dnsName?: string;
  readonly vpcId?: string;
  readonly subnetId?: string;
  readonly networkInterfaceSet?: XmlList<NetworkInterface>;
  readonly tagSet?: XmlList<{ key: string; value?: string }>;
}

function vpcMeta(instance: Instance): Meta {
  const subnets = new Set<string>();
  const ipv6: string[] = [];
  const primaryByDevice: string[] = [];
  for (const { subnetId, attachment, ipv6AddressesSet } of itemsOf(instance.networkInterfaceSet)) {
    if (subnetId === undefined) continue;
    subnets.add(subnetId);
    for (const { ipv6Address, isPrimaryIpv6 } of itemsOf(ipv6AddressesSet)) {
      ipv6.push(ipv6Address);
      if (isPrimaryIpv6 === 'true') primaryByDevice[Number(attachment?.deviceIndex ?? 0)] = ipv6Address;
    }
  }
  return {
    vpc_id: instance.vpcId,
    primary_subnet_id: instance.subnetId,
    subnet_id: enclosed([...subnets]),
    ipv6_addresses: enclosedIfAny(ipv6),
    primary_ipv6_addresses: enclosedIfAny(primaryByDevice),
    default_ipv6_address: primaryByDevice.find(Boolean) ?? ipv6[0],
  };
}

/** Returns undefined for an instance without an address, such as a terminated one. */
export function instanceMeta(instance: Instance, port: number): Meta | undefined {
  const vpc = instance.vpcId === undefined ? {} : vpcMeta(instance);
  const host = instance.privateIpAddress || vpc['default_ipv6_address'];
  if (!host) return undefined;
  return {
    __address__: hostPort(String(host), port),
    ami: instance.imageId,
    architecture: instance.architecture,
    availability_zone: instance.placement?.availabilityZone,
    instance_id: instance.instanceId,
    instance_lifecycle: instance.instanceLifecycle,
    instance_state: instance.instanceState?.name,
    instance_type: instance.instanceType,
    platform: instance.platform,
    private_dns_name: instance.privateDnsName,
    private_ip: instance.privateIpAddress,
    public_dns_name: instance.ipAddress && instance.dnsName,
    public_ip: instance.ipAddress,
    ...vpc,
    ...tagMeta('tag_', Object.fromEntries(itemsOf(instance.tagSet).map(({ key, value }) => [key, value]))),
  };
}
