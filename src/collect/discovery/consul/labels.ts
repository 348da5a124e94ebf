/** The labels of a Consul service instance. */
import { enclosed, hostPort, type Meta, type Tags, tagMeta } from '../meta_labels.ts';

export interface ServiceEntry {
  readonly Node: { Node: string; Address: string; Meta?: Tags; TaggedAddresses?: Tags };
  readonly Service: {
    ID: string;
    Address?: string;
    Port?: number;
    Tags?: string[] | null;
    Meta?: Tags;
    Namespace?: string;
    Partition?: string;
  };
  readonly Checks?: { CheckID: string; Status: string }[] | null;
}

function healthOf({ Checks }: ServiceEntry): string {
  const statuses = (Checks ?? []).map(({ CheckID, Status }) =>
    /^_(node_maintenance$|service_maintenance:)/.test(CheckID) ? 'maintenance' : Status,
  );
  return ['maintenance', 'critical', 'warning'].find((status) => statuses.includes(status)) ?? 'passing';
}

export function instanceMeta(entry: ServiceEntry, tagSeparator: string): Meta {
  const { Node: node, Service: service } = entry;
  return {
    __address__: hostPort(service.Address || node.Address, service.Port ?? 0),
    address: node.Address,
    node: node.Node,
    namespace: service.Namespace,
    partition: service.Partition,
    tags: enclosed(service.Tags ?? [], tagSeparator),
    service_address: service.Address,
    service_port: service.Port ?? 0,
    service_id: service.ID,
    health: healthOf(entry),
    ...tagMeta('metadata_', node.Meta),
    ...tagMeta('service_metadata_', service.Meta),
    ...tagMeta('tagged_address_', node.TaggedAddresses),
  };
}
