/** The labels of an Oracle Cloud instance. */
import { enclosedIfAny, hostPort, type Meta, sanitize, type Tags, tagMeta } from '../meta_labels.ts';

export interface Instance {
  readonly id: string;
  readonly compartmentId: string;
  readonly displayName?: string;
  readonly lifecycleState: string;
  readonly shape: string;
  readonly availabilityDomain: string;
  readonly faultDomain?: string;
  readonly region: string;
  readonly imageId?: string;
  readonly freeformTags?: Tags;
  /** By namespace. */
  readonly definedTags?: Record<string, Record<string, unknown> | null> | null;
}

export interface Vnic {
  readonly id: string;
  readonly isPrimary?: boolean;
  readonly privateIp?: string | null;
  readonly publicIp?: string | null;
  readonly ipv6Addresses?: string[] | null;
  readonly hostnameLabel?: string | null;
}

/** Empty if the primary VNIC has no address. */
export function instanceTargets(instance: Instance, vnic: Vnic, tenancy: string, port: number): Meta[] {
  // The API's order changes between requests.
  const ipv6 = (vnic.ipv6Addresses ?? []).toSorted();
  const address = vnic.privateIp || vnic.publicIp || ipv6[0];
  if (!address) return [];
  return [
    {
      __address__: hostPort(address, port),
      instance_id: instance.id,
      instance_name: instance.displayName,
      instance_state: instance.lifecycleState,
      instance_shape: instance.shape,
      availability_domain: instance.availabilityDomain,
      fault_domain: instance.faultDomain,
      region: instance.region,
      tenancy_id: tenancy,
      compartment_id: instance.compartmentId,
      image_id: instance.imageId,
      vnic_id: vnic.id,
      private_ip: vnic.privateIp,
      public_ip: vnic.publicIp,
      hostname_label: vnic.hostnameLabel,
      ipv6_addresses: enclosedIfAny(ipv6),
      ...tagMeta('tag_', instance.freeformTags),
      ...definedTagMeta(instance),
    },
  ];
}

/** Lists and maps produce no label. */
function definedTagMeta({ definedTags }: Instance): Meta {
  const meta: Meta = {};
  for (const [namespace, tags] of Object.entries(definedTags ?? {})) {
    for (const [key, value] of Object.entries(tags ?? {}))
      if (typeof value !== 'object') meta[sanitize(`defined_tag_${namespace}_${key}`)] = String(value);
  }
  return meta;
}
