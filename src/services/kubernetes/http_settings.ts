/** Translates authentication, TLS and proxy settings. The result names no file but those of the service account, where allowed. */
import { isObjectName, type Json, type Spec } from './spec.ts';

export type ReferenceKind = 'Secret' | 'ConfigMap';

/** The data of a Secret or ConfigMap in the namespace of the object that is being translated. */
export type ReadReference = (kind: ReferenceKind, name: string) => Promise<ReadonlyMap<string, string>>;

async function referenced(
  selector: Spec,
  read: ReadReference,
  kind: ReferenceKind = 'Secret',
): Promise<string | undefined> {
  // Like the operator, this treats every reference as required.
  selector.boolean('optional');
  if (selector.has('namespace')) {
    throw selector.error('namespace', `the ${kind} must be in the namespace of the object`);
  }
  // Go clients serialize an unset selector as {key: ""}.
  if (!selector.has('name') && !selector.has('key')) return undefined;
  const name = selector.requiredString('name');
  const key = selector.requiredString('key');
  if (!isObjectName(name)) throw selector.error('name', `invalid ${kind} name ${JSON.stringify(name)}`);
  const value = (await read(kind, name)).get(key);
  if (value === undefined) throw selector.error('key', `${kind} ${name} has no key ${JSON.stringify(key)}`);
  return value;
}

async function secretOrConfigMap(source: Spec, read: ReadReference): Promise<string | undefined> {
  return (
    (await referenced(source.object('secret'), read)) ??
    (await referenced(source.object('configMap'), read, 'ConfigMap'))
  );
}

function refuseFiles(spec: Spec, ...fields: string[]): void {
  const field = fields.find((name) => spec.has(name));
  if (field !== undefined) throw spec.error(field, "objects cannot read the node's files; use a Secret");
}

/** `directory` has the node's service account, and is undefined if the object may not use it. */
function serviceAccountFile(
  spec: Spec,
  field: string,
  name: string,
  directory: string | undefined,
): string | undefined {
  if (spec.value(field) !== `/var/run/secrets/kubernetes.io/serviceaccount/${name}`)
    return void refuseFiles(spec, field);
  if (directory !== undefined) return `${directory}/${name}`;
  throw spec.error(
    field,
    "objects cannot read the node's files; use a Secret, or allow this namespace with --operator.service-account-namespace",
  );
}

export async function tlsSettings(tls: Spec, read: ReadReference, serviceAccount?: string): Promise<Json> {
  refuseFiles(tls, 'certFile', 'keyFile');
  return {
    ca_file: serviceAccountFile(tls, 'caFile', 'ca.crt', serviceAccount),
    ...tls.snakeCased('serverName', 'insecureSkipVerify', 'minVersion', 'maxVersion'),
    ca: await secretOrConfigMap(tls.object('ca'), read),
    cert: await secretOrConfigMap(tls.object('cert'), read),
    key: await referenced(tls.object('keySecret'), read),
  };
}

export async function proxySettings(spec: Spec, read: ReadReference): Promise<Json> {
  const selectors = spec.object('proxyConnectHeader');
  const headers: [string, unknown][] = [];
  for (const name of selectors.fields()) {
    headers.push([name, await Promise.all(selectors.objects(name).map((each) => referenced(each, read)))]);
  }
  return {
    ...spec.snakeCased('proxyUrl', 'noProxy', 'proxyFromEnvironment'),
    proxy_connect_header: headers.length > 0 ? Object.fromEntries(headers) : undefined,
  };
}

async function basicAuth(spec: Spec, read: ReadReference): Promise<Json> {
  return {
    username: await referenced(spec.object('username'), read),
    password: await referenced(spec.object('password'), read),
  };
}

/** Secrets that were created from a file often end with a newline, which no header may contain. */
export async function token(selector: Spec, read: ReadReference): Promise<string | undefined> {
  return (await referenced(selector, read))?.trim();
}

async function authorization(spec: Spec, read: ReadReference, serviceAccount?: string): Promise<Json> {
  return {
    credentials_file: serviceAccountFile(spec, 'credentialsFile', 'token', serviceAccount),
    type: spec.string('type'),
    credentials: await token(spec.object('credentials'), read),
  };
}

async function oauth2(spec: Spec, read: ReadReference): Promise<Json> {
  return {
    ...spec.snakeCased('tokenUrl', 'scopes', 'endpointParams'),
    ...(await proxySettings(spec, read)),
    client_id: await secretOrConfigMap(spec.object('clientId'), read),
    client_secret: await referenced(spec.object('clientSecret'), read),
    tls_config: await tlsSettings(spec.object('tlsConfig'), read),
  };
}

export async function httpSettings(spec: Spec, read: ReadReference, serviceAccount?: string): Promise<Json> {
  const section = async (field: string, translate: typeof tlsSettings): Promise<Json | undefined> =>
    spec.object(field).fields().length > 0 ? translate(spec.object(field), read, serviceAccount) : undefined;
  return {
    ...spec.snakeCased('followRedirects'),
    enable_http2: spec.value('enableHttp2') ?? spec.value('enableHTTP2'),
    bearer_token_file: serviceAccountFile(spec, 'bearerTokenFile', 'token', serviceAccount),
    bearer_token: await token(spec.object('bearerTokenSecret'), read),
    basic_auth: await section('basicAuth', basicAuth),
    authorization: await section('authorization', authorization),
    oauth2: await section('oauth2', oauth2),
    tls_config: await section('tlsConfig', tlsSettings),
  };
}
