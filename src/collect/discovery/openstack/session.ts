/** Logs in to Keystone (Identity API v3), and lists collections of the services in its catalog. */
import { parseJsonReply } from '../../../lib/base/index.ts';
import { type ApiClient, allPages, listIn } from '../api_client.ts';
import type { OpenstackSdConfig } from '../config/clouds_enterprise.ts';
import { ApiError } from '../errors.ts';

type Service = 'compute' | 'network' | 'load-balancer';

/** `field` is the response's field that holds the items. */
export type ListCollection = <T>(service: Service, path: string, field: string) => Promise<T[]>;

interface CatalogEntry {
  readonly type: string;
  readonly endpoints: { interface: string; region?: string; region_id?: string; url: string }[];
}

type Links = Readonly<Record<string, { rel: string; href: string }[] | undefined>>;

export async function openSession(
  section: OpenstackSdConfig,
  api: ApiClient,
  signal: AbortSignal,
): Promise<ListCollection> {
  const config = section.identityEndpoint === '' ? withEnvironment(section) : section;
  const url = `${withoutVersion(config.identityEndpoint)}/v3/auth/tokens`;
  const body = JSON.stringify({ auth: authOf(config) });
  const login = await api.request(
    {
      url,
      method: 'POST',
      body,
      headers: { 'content-type': 'application/json' },
      successStatuses: [200, 201],
    },
    signal,
  );
  const token = login.headers['x-subject-token'];
  if (typeof token !== 'string') throw new ApiError(0, 'identity_endpoint returned no Keystone token');
  const reply = parseJsonReply(login.text) as { token?: { catalog?: CatalogEntry[] } };
  const catalog = reply.token?.catalog ?? [];
  const headers = { 'x-auth-token': token, accept: 'application/json' };
  return <T>(service: Service, path: string, field: string) =>
    allPages(async (next) => {
      const page = await api.json<Links>(
        { url: next || `${endpointOf(service, catalog, config)}/${path}`, headers },
        signal,
      );
      const items = listIn<T>(page, field);
      const link = page[`${field}_links`]?.find(({ rel }) => rel === 'next');
      return { items, next: items.length > 0 ? link?.href : undefined };
    });
}

const withoutVersion = (url: string): string => url.replace(/(\/v[\d.]+)?\/*$/, '');

function endpointOf(
  service: Service,
  catalog: readonly CatalogEntry[],
  { region, availability }: OpenstackSdConfig,
): string {
  const found = catalog
    .flatMap(({ type, endpoints }) => (type === service ? endpoints : []))
    .find((one) => one.interface === availability && (one.region === region || one.region_id === region));
  if (found === undefined)
    throw new ApiError(
      0,
      `Keystone's catalog has no ${availability} ${service} endpoint in region ${region}; check the region and the project`,
    );
  return service === 'compute' ? found.url.replace(/\/+$/, '') : `${withoutVersion(found.url)}/v2.0`;
}

function withEnvironment(config: OpenstackSdConfig): OpenstackSdConfig {
  const read = (name: string): string => process.env[`OS_${name}`] ?? '';
  if (read('AUTH_URL') === '') throw new ApiError(0, 'neither identity_endpoint nor OS_AUTH_URL is set');
  return {
    ...config,
    identityEndpoint: read('AUTH_URL'),
    username: read('USERNAME'),
    userId: read('USERID'),
    password: read('PASSWORD'),
    projectName: read('PROJECT_NAME') || read('TENANT_NAME'),
    projectId: read('PROJECT_ID') || read('TENANT_ID'),
    domainName: read('DOMAIN_NAME'),
    domainId: read('DOMAIN_ID'),
    applicationCredentialName: read('APPLICATION_CREDENTIAL_NAME'),
    applicationCredentialId: read('APPLICATION_CREDENTIAL_ID'),
    applicationCredentialSecret: read('APPLICATION_CREDENTIAL_SECRET'),
  };
}

function authOf(config: OpenstackSdConfig): object {
  const { userId, username, password, projectId, projectName, domainId, domainName } = config;
  const domain = domainId ? { id: domainId } : { name: domainName };
  const user = userId ? { id: userId } : { name: username, domain };
  if (password !== '') {
    const identity = { methods: ['password'], password: { user: { ...user, password } } };
    const project = projectId ? { id: projectId } : { name: projectName, domain };
    return projectId || projectName ? { identity, scope: { project } } : { identity };
  }
  const {
    applicationCredentialId: id,
    applicationCredentialName: name,
    applicationCredentialSecret: secret,
  } = config;
  if (secret === '') throw new ApiError(0, 'neither password nor application_credential_secret is set');
  const credential = id ? { id, secret } : { name, secret, user };
  return { identity: { methods: ['application_credential'], application_credential: credential } };
}
