/** The identity that signs requests to Oracle Cloud: a user's API key, or the instance that the node runs on. */
import { createPrivateKey, generateKeyPair, type KeyObject, X509Certificate } from 'node:crypto';
import { readFile } from 'node:fs/promises';
import { promisify } from 'node:util';
import { errorText } from '../../../lib/base/index.ts';
import { Renewable, readSecret } from '../../../lib/http/index.ts';
import type { ApiClient } from '../api_client.ts';
import type { OciSdConfig } from '../config/clouds_enterprise.ts';
import { ApiError } from '../errors.ts';
import type { DiscoveryDeps } from '../refresh.ts';
import { type Region, regionName, regionOfTenancy, serviceUrl } from './regions.ts';
import { type SigningKey, signedPost } from './signature.ts';

export interface Principal extends SigningKey {
  readonly tenancy: string;
  readonly region: Region;
}

export function ociPrincipal(config: OciSdConfig, api: ApiClient, deps: DiscoveryDeps): Renewable<Principal> {
  const issue = async (signal: AbortSignal) =>
    config.auth === 'instance_principal'
      ? instancePrincipal(config, api, deps, signal)
      : { value: await userPrincipal(config), lifetimeMs: Number.POSITIVE_INFINITY };
  return new Renewable([config.keyFile, config.keyPassphraseFile], issue, deps.clock);
}

async function userPrincipal(config: OciSdConfig): Promise<Principal> {
  const { tenancy, user, fingerprint, keyFile, keyPassphraseFile } = config;
  const key = await readSecret(keyFile, 'the OCI API key');
  // Spaces belong to a passphrase.
  const passphrase = keyPassphraseFile
    ? (await readFile(keyPassphraseFile, 'utf8')).replace(/[\r\n]+$/, '')
    : config.keyPassphrase;
  let privateKey: KeyObject;
  try {
    privateKey = createPrivateKey({ key, passphrase });
  } catch (error) {
    throw new Error(
      `${keyFile} is not a private key in PEM, or its passphrase is wrong: ${errorText(error)}`,
    );
  }
  const region = regionOfTenancy(config.region, tenancy);
  return { tenancy, region, privateKey, keyId: `${tenancy}/${user}/${fingerprint}` };
}

/** Trades the instance's certificate for a token that is bound to a new key. */
async function instancePrincipal(
  config: OciSdConfig,
  api: ApiClient,
  { clock, log }: DiscoveryDeps,
  signal: AbortSignal,
): Promise<{ value: Principal; lifetimeMs: number }> {
  const { region, tenancy, leaf, intermediate, privateKey } = await instanceIdentity(api, signal);
  if (region.name !== regionName(config.region)) {
    log.warn(
      { mechanism: 'oci', configured: config.region, region: region.name },
      "An instance principal discovers its own region, as in Prometheus; the setting 'region' has no effect",
    );
  }
  const session = await promisify(generateKeyPair)('rsa', { modulusLength: 2048 });
  const body = JSON.stringify({
    certificate: leaf.raw.toString('base64'),
    publicKey: session.publicKey.export({ type: 'spki', format: 'der' }).toString('base64'),
    intermediateCertificates: [intermediate.raw.toString('base64')],
    fingerprintAlgorithm: 'SHA256',
  });
  const key = { keyId: `${tenancy}/fed-x509-sha256/${leaf.fingerprint256.toLowerCase()}`, privateKey };
  const request = signedPost(`${serviceUrl('auth', region)}/v1/x509`, body, key, clock.nowMs());
  const { token = '' } = await api.json<{ token?: string }>(request, signal);
  return {
    value: { tenancy, region, keyId: `ST$${token}`, privateKey: session.privateKey },
    lifetimeMs: expiryMs(token) - clock.nowMs(),
  };
}

/** The metadata service rotates the certificates, so they are read for each token. */
async function instanceIdentity(api: ApiClient, signal: AbortSignal) {
  const root = process.env['OCI_METADATA_BASE_URL'] || 'http://169.254.169.254/opc/v2';
  const request = (path: string) => ({ url: `${root}/${path}`, headers: { authorization: 'Bearer Oracle' } });
  const pem = async (name: string) => (await api.request(request(`identity/${name}.pem`), signal)).text;
  const { regionIdentifier: name, realmDomainComponent: domain } = await api.json<Record<string, string>>(
    request('instance/regionInfo'),
    signal,
  );
  const leaf = new X509Certificate(await pem('cert'));
  const tenancy = /=opc-tenant:(\S+)/.exec(leaf.subject)?.[1];
  if (!name || !domain || !tenancy) throw new ApiError(0, "the instance's metadata has no region or tenancy");
  const intermediate = new X509Certificate(await pem('intermediate'));
  const privateKey = createPrivateKey(await pem('key'));
  return { region: { name, domain }, tenancy, leaf, intermediate, privateKey };
}

function expiryMs(token: string): number {
  const claims = Buffer.from(token.split('.')[1] ?? '', 'base64url').toString();
  const seconds = /"exp"\s*:\s*(\d+)/.exec(claims)?.[1];
  if (seconds === undefined)
    throw new ApiError(0, 'the response for the instance principal has no valid token');
  return Number(seconds) * 1000;
}
