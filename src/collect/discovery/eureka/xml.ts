/** Reads Eureka's list of applications. Loaded on first use. */
import { parseGoBool } from '../../../lib/model/index.ts';
import { ApiError } from '../errors.ts';
import { hostPort, type Meta, tagMeta } from '../meta_labels.ts';
import type { ListedObject } from '../polling.ts';
import { xmlParser } from '../xml_reply.ts';

/** The list has no pages, so each instance is left as text and parsed in a step of its own. */
const parseList = xmlParser<{ applications?: { application?: { name?: string; instance?: string[] }[] } }>({
  stopNodes: ['applications.application.instance'],
  isArray: (name) => name === 'application' || name === 'instance',
});
const parseInstance = xmlParser<{ instance: Instance }>({
  stopNodes: ['*.metadata'],
  ignoreAttributes: (name) => name !== 'enabled',
});

/** The element of each label. */
const textElements = {
  id: 'instanceId',
  hostname: 'hostName',
  ip_addr: 'ipAddr',
  status: 'status',
  homepage_url: 'homePageUrl',
  statuspage_url: 'statusPageUrl',
  healthcheck_url: 'healthCheckUrl',
  vip_address: 'vipAddress',
  secure_vip_address: 'secureVipAddress',
} as const;

type Port = string | { readonly '#text'?: string; readonly '@_enabled': string };

interface Instance extends Partial<Record<(typeof textElements)[keyof typeof textElements], string>> {
  readonly port?: Port;
  readonly securePort?: Port;
  readonly countryId?: string;
  readonly metadata?: string;
  readonly dataCenterInfo?: { readonly name?: string; readonly metadata?: string };
}

export function* instancesIn(text: string): Generator<ListedObject> {
  // A truncated list would drop targets.
  if (!/<\/applications>$|<applications\s*\/>$/.test(text.trimEnd().slice(-100)))
    throw new ApiError(0, 'the response is not a complete XML list of Eureka applications');
  const applications = parseList(text).applications?.application ?? [];
  for (const { name, instance = [] } of applications) {
    for (const inner of instance) {
      const meta = instanceMeta(parseInstance(`<instance>${inner}</instance>`).instance);
      // The copy keeps label values from retaining the whole response, of which they are slices.
      yield structuredClone({
        id: `${name}/${meta['instance']}/${meta['__address__']}`,
        targets: [{ ...meta, app_name: name }],
      });
    }
  }
}

function instanceMeta(instance: Instance): Meta {
  const { hostName = '', dataCenterInfo } = instance;
  const [port, securePort] = [instance.port, instance.securePort].map(portOf);
  return {
    __address__: hostPort(hostName, port?.number ?? 80),
    instance: instance.instanceId,
    ...Object.fromEntries(
      Object.entries(textElements).map(([label, element]) => [`app_instance_${label}`, instance[element]]),
    ),
    app_instance_country_id: Number(instance.countryId ?? 0),
    app_instance_port: port?.number,
    app_instance_port_enabled: port?.isEnabled,
    app_instance_secure_port: securePort?.number,
    app_instance_secure_port_enabled: securePort?.isEnabled,
    app_instance_datacenterinfo_name: dataCenterInfo?.name,
    ...tagMeta('app_instance_datacenterinfo_metadata_', metadataOf(dataCenterInfo?.metadata)),
    ...tagMeta('app_instance_metadata_', metadataOf(instance.metadata)),
  };
}

function portOf(port: Port | undefined): { number: number; isEnabled: boolean } | undefined {
  if (typeof port === 'string') return { number: Number(port), isEnabled: false };
  return port && { number: Number(port['#text'] ?? 0), isEnabled: parseGoBool(port['@_enabled']) === true };
}

/** As in Prometheus, a value is the element's inner XML, whose entities are not decoded. */
function metadataOf(inner = ''): Record<string, string> {
  const elements = inner.matchAll(/<([^\s/<>]+)(?:\s[^<>]*)?(?<!\/)>(.*?)<\/\1>/gs);
  return Object.fromEntries(
    Array.from(elements, ([, name = '', value = '']) => [name.replace(/^[^:]*:/, ''), value]),
  );
}
