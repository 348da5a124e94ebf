/** Signing and credentials with the AWS libraries; see sigv4.ts. */
import { addAbortListener } from 'node:events';
import { fromNodeProviderChain, fromTemporaryCredentials } from '@aws-sdk/credential-providers';
import { Sha256 } from '@smithy/core/checksum';
import { loadConfig, NODE_REGION_CONFIG_FILE_OPTIONS } from '@smithy/core/config';
import { SignatureV4 } from '@smithy/signature-v4';
import type { Clock } from '../base/index.ts';
import type { SigV4Config } from '../config/index.ts';
import { type CredentialProvider, unexpired } from './aws_credentials.ts';
import { trustSystemRoots } from './system_roots.ts';

export interface AwsRequest {
  readonly method: string;
  readonly url: string;
  readonly headers: Readonly<Record<string, string>>;
  readonly body?: string | Uint8Array;
}

export interface AwsSigner {
  /** From the configuration, the environment or the profile. */
  readonly region: string;
  /** `AWS_ENDPOINT_URL_<SERVICE>`, `AWS_ENDPOINT_URL`, or the service's regional endpoint. */
  readonly endpoint: string;
  /** For a client of the AWS SDK, which signs by itself. */
  credentials(signal: AbortSignal): ReturnType<CredentialProvider>;
  /**
   * Returns the request's headers with the signature. Temporary credentials are cached and renewed before they expire.
   * Rejects rather than sign with expired ones.
   */
  sign(request: AwsRequest, signal: AbortSignal): Promise<Record<string, string>>;
}

/** Without a logger the SDK prints a failed renewal to the console. It is reported once the credentials expire. */
const logger = { debug() {}, info() {}, warn() {}, error() {} };
const stsTimeouts = { connectionTimeout: 10_000, socketTimeout: 30_000 };

const profileOf = ({ profile }: SigV4Config): { profile?: string } => (profile === '' ? {} : { profile });

async function resolveRegion(config: SigV4Config): Promise<string> {
  if (config.region !== '') return config.region;
  const region = await loadConfig(
    {
      environmentVariableSelector: (env) => env['AWS_REGION'] || env['AWS_DEFAULT_REGION'] || undefined,
      configFileSelector: (profile) => profile['region'],
      default: '',
    },
    { ...NODE_REGION_CONFIG_FILE_OPTIONS, ...profileOf(config) },
  )();
  if (region === '')
    throw new Error('no AWS region is set in the configuration, in AWS_REGION or in the profile');
  return region;
}

/** The SDK's providers cache and renew temporary credentials. */
function credentialProvider(config: SigV4Config, region: string): CredentialProvider {
  const clientConfig = { region, useFipsEndpoint: config.useFipsStsEndpoint, requestHandler: stsTimeouts };
  const source: CredentialProvider =
    config.accessKey === ''
      ? fromNodeProviderChain({ ...profileOf(config), clientConfig, logger })
      : async () => ({ accessKeyId: config.accessKey, secretAccessKey: config.secretKey });
  if (config.roleArn === '') return source;
  const params = {
    RoleArn: config.roleArn,
    RoleSessionName: 'torchring',
    ExternalId: config.externalId || undefined,
  };
  return fromTemporaryCredentials({ masterCredentials: source, params, clientConfig, logger });
}

async function signedHeaders(
  signer: SignatureV4,
  request: AwsRequest,
  signingDate: Date,
): Promise<Record<string, string>> {
  const { protocol, host, hostname, pathname, searchParams } = new URL(request.url);
  const query = Object.fromEntries([...searchParams.keys()].map((name) => [name, searchParams.getAll(name)]));
  const { method, body } = request;
  const signed = await signer.sign(
    { method, body, protocol, hostname, path: pathname, query, headers: { ...request.headers, host } },
    { signingDate },
  );
  // The HTTP client sets Host itself.
  const { host: _, ...headers } = signed.headers;
  return headers;
}

export async function openSigner(config: SigV4Config, service: string, clock: Clock): Promise<AwsSigner> {
  trustSystemRoots();
  const region = await resolveRegion(config);
  const credentials = unexpired(() => credentialProvider(config, region));
  const signer = new SignatureV4({
    region,
    service,
    credentials,
    sha256: Sha256,
    applyChecksum: false,
  });
  return {
    region,
    credentials: (signal) => untilAborted(credentials(), signal),
    endpoint:
      process.env[`AWS_ENDPOINT_URL_${service.toUpperCase()}`] ||
      process.env['AWS_ENDPOINT_URL'] ||
      `https://${service}.${region}.amazonaws.com${region.startsWith('cn-') ? '.cn' : ''}`,
    sign: (request, signal) => untilAborted(signedHeaders(signer, request, new Date(clock.nowMs())), signal),
  };
}

/** Credential providers take no signal, so the caller only stops waiting for them. */
function untilAborted<T>(result: Promise<T>, signal: AbortSignal): Promise<T> {
  const aborted = Promise.withResolvers<never>();
  const listener = addAbortListener(signal, () => aborted.reject(signal.reason));
  return Promise.race([result, aborted.promise]).finally(() => listener[Symbol.dispose]());
}
