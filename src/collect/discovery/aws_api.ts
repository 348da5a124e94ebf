/** Signed requests to one AWS service, for a discovery section. */
import { errorText } from '../../lib/base/index.ts';
import { httpClient } from '../../lib/config/index.ts';
import { type AwsSigner, createAwsSigner } from '../../lib/http/index.ts';
import { ApiClient, type ApiRequest } from './api_client.ts';
import type { AwsAccess } from './config/clouds_aws.ts';
import type { DiscoveryDeps } from './refresh.ts';

const metadataTimeoutMs = 5_000;

export class AwsApi {
  readonly #service: string;
  readonly #config: AwsAccess;
  readonly #api: ApiClient;
  readonly #deps: DiscoveryDeps;
  #signer: Promise<AwsSigner> | undefined;

  constructor(service: 'ec2' | 'ecs', config: AwsAccess, api: ApiClient, deps: DiscoveryDeps) {
    this.#service = service;
    this.#config = config;
    this.#api = api;
    this.#deps = deps;
  }

  async region(signal: AbortSignal): Promise<string> {
    return (await this.#opened(signal)).region;
  }

  /** A call of EC2's Query API. */
  async query<T>(action: string, parameters: Record<string, string>, signal: AbortSignal): Promise<T> {
    const body = new URLSearchParams({ Action: action, Version: '2016-11-15', ...parameters }).toString();
    const request = await this.#signed({ 'content-type': 'application/x-www-form-urlencoded' }, body, signal);
    const { text } = await this.#api.request(request, signal);
    const { parseResponse } = await import('./ec2/xml.ts');
    return parseResponse<T>(action, text);
  }

  /** A call of a JSON API. */
  async json<T>(target: string, input: object, signal: AbortSignal): Promise<T> {
    const headers = { 'content-type': 'application/x-amz-json-1.1', 'x-amz-target': target };
    const request = await this.#signed(headers, JSON.stringify(input), signal);
    return this.#api.json<T>(request, signal);
  }

  /** Call after a failed refresh, so that the next one looks for credentials again. */
  reset(): void {
    this.#signer = undefined;
  }

  async #signed(headers: Record<string, string>, body: string, signal: AbortSignal): Promise<ApiRequest> {
    const signer = await this.#opened(signal);
    const endpoint = this.#config.endpoint || signer.endpoint;
    const url = endpoint.includes('://') ? endpoint : `https://${endpoint}`;
    const request = { method: 'POST', url, body, headers } as const;
    return { ...request, headers: await signer.sign(request, signal) };
  }

  #opened(signal: AbortSignal): Promise<AwsSigner> {
    this.#signer ??= this.#openSigner(signal);
    return this.#signer;
  }

  async #openSigner(signal: AbortSignal): Promise<AwsSigner> {
    const open = (region: string): Promise<AwsSigner> =>
      createAwsSigner(
        { ...this.#config, region, useFipsStsEndpoint: false, serviceName: '' },
        this.#service,
        this.#deps.clock,
      );
    try {
      return await open(this.#config.region);
    } catch (error) {
      if (this.#config.region !== '' || process.env['AWS_EC2_METADATA_DISABLED'] === 'true') throw error;
      return open(await ownRegion(this.#deps, signal));
    }
  }
}

/** The region of the instance that this node runs on, from IMDSv2. */
async function ownRegion(deps: DiscoveryDeps, signal: AbortSignal): Promise<string> {
  const root = process.env['AWS_EC2_METADATA_SERVICE_ENDPOINT'] || 'http://169.254.169.254';
  const api = new ApiClient(httpClient().initial(), deps);
  const read = async (
    method: 'GET' | 'PUT',
    path: string,
    headers: Record<string, string>,
  ): Promise<string> =>
    (
      await api.request(
        { method, url: new URL(path, root).href, headers, timeoutMs: metadataTimeoutMs },
        signal,
      )
    ).text;
  try {
    const token = await read('PUT', '/latest/api/token', { 'x-aws-ec2-metadata-token-ttl-seconds': '60' });
    return await read('GET', '/latest/meta-data/placement/region', { 'x-aws-ec2-metadata-token': token });
  } catch (cause) {
    throw new Error(
      `no region is configured, and the instance metadata is unavailable: ${errorText(cause)}`,
      { cause },
    );
  } finally {
    await api.close();
  }
}
