/** The `ingress` role: one target per path of each rule. */
import { type KubernetesObject, type ObjectTargets, objectMeta } from './objects.ts';

interface Ingress extends KubernetesObject {
  readonly spec?: {
    ingressClassName?: string;
    tls?: { hosts?: string[] }[];
    rules?: { host?: string; http?: { paths: { path?: string }[] } }[];
  };
}

export function ingressTargets(ingress: Ingress): ObjectTargets {
  const { ingressClassName, tls = [], rules = [] } = ingress.spec ?? {};
  const tlsHosts = new Set(tls.flatMap(({ hosts = [] }) => hosts));
  const targets = rules.flatMap(({ host = '', http }) =>
    (http?.paths ?? [{}]).map(({ path }) => ({
      __address__: host,
      ingress_scheme: tlsHosts.has(host) || tlsHosts.has(host.replace(/^[^.]*/, '*')) ? 'https' : 'http',
      ingress_host: host,
      ingress_path: path || '/',
    })),
  );
  return { labels: { ...objectMeta('ingress', ingress), ingress_class_name: ingressClassName }, targets };
}
