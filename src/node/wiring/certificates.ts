/** Lists the certificates that a node presents: to its peers, to its HTTP clients, and to the servers in its configuration. */
import { readFile } from 'node:fs/promises';
import { kubeconfigCertificate } from '../../collect/discovery/index.ts';
import { readPems } from '../../lib/rpc/index.ts';
import type { WebSettings } from '../../server/web/index.ts';
import { type CertificateSource, CertificateWatch } from '../../services/status/index.ts';
import type { LoadedConfig } from '../config/load_config.ts';
import type { NodeContext } from './context.ts';

export function watchCertificates(
  context: NodeContext,
  web: WebSettings,
  config: () => LoadedConfig,
): CertificateWatch {
  const {
    clusterTlsCaFile: caFile,
    clusterTlsCertFile: certFile,
    clusterTlsKeyFile: keyFile,
    webConfigFile,
    kubernetesKubeconfig,
  } = context.flags;
  const own: CertificateSource[] = [];
  if (certFile !== '')
    own.push({ use: 'cluster', source: certFile, read: () => readPems({ caFile, certFile, keyFile }) });
  if (web.scheme === 'https')
    own.push({
      use: 'web',
      source: webConfigFile,
      read: async () => ({ cert: String(web.current().tls?.context.cert) }),
    });
  if (kubernetesKubeconfig !== '') own.push(kubeconfigSource(kubernetesKubeconfig));
  const byConfig = new WeakMap<LoadedConfig, CertificateSource[]>();
  return new CertificateWatch(() => {
    const all = byConfig.get(config()) ?? [...own, ...clientCertificates(config())];
    byConfig.set(config(), all);
    return all;
  }, context);
}

function kubeconfigSource(file: string): CertificateSource {
  return { use: 'client', source: file, read: async () => ({ cert: await kubeconfigCertificate(file) }) };
}

/** Many sections can have a `tls_config` or an Azure AD `certificate`, so they are recognized by their fields. */
function clientCertificates({ prometheus, alertmanager, access }: LoadedConfig): Iterable<CertificateSource> {
  const found = new Map<string, CertificateSource>();
  const seen = new Set<object>();
  const visit = (value: unknown, place: string): void => {
    if (typeof value !== 'object' || value === null || ArrayBuffer.isView(value) || seen.has(value)) return;
    seen.add(value);
    const {
      cert,
      path,
      certFile = path,
      kubeconfigFile,
      jobName,
      name = jobName,
    } = value as Record<string, unknown>;
    const here = typeof name === 'string' && name !== '' ? `${place} ${name}` : place;
    if (typeof kubeconfigFile === 'string' && kubeconfigFile !== '')
      found.set(kubeconfigFile, kubeconfigSource(kubeconfigFile));
    if (!('insecureSkipVerify' in value || 'sendChain' in value))
      for (const child of value instanceof Map ? value.values() : Object.values(value)) visit(child, here);
    else if (typeof certFile === 'string' && certFile !== '')
      found.set(certFile, {
        use: 'client',
        source: certFile,
        read: async () => ({ cert: await readFile(certFile) }),
      });
    else if (typeof cert === 'string' && cert !== '' && !found.has(cert))
      found.set(cert, { use: 'client', source: `${here} #${found.size + 1}`, read: async () => ({ cert }) });
  };
  for (const [file, sections] of Object.entries({ prometheus, alertmanager, access })) visit(sections, file);
  return found.values();
}
