export { AllowedHosts } from './allowed_hosts.ts';
export { AwsCredentialsError } from './aws_credentials.ts';
export type { AwsSigner } from './aws_sdk.ts';
export type { AzureIdentity } from './azure_sdk.ts';
export { azureTokens } from './azure_tokens.ts';
export { checkServerName, withServerTrust } from './certificates.ts';
export {
  type CloudLimits,
  type CloudRequest,
  type CloudResponse,
  openCloudClient,
  TransportError,
} from './cloud_client.ts';
export { connectTcp, Dialer, hostOf, inRandomOrder, isForwarded, portOf } from './dialer.ts';
export { type Connections, type HttpConnections, openDispatcher, proxyServerFor } from './dispatcher.ts';
export { DnsClient } from './dns/client.ts';
export { DnsError } from './dns/errors.ts';
export { createLookup, type Lookup } from './dns/lookup.ts';
export type { DnsRecord } from './dns/message.ts';
export { candidateNames, parseResolvConf, type ResolverConfig } from './dns/resolv_conf.ts';
export { BodyBeginning, type Reply, type TakeChunk } from './exchange.ts';
export { googleTokens } from './google_tokens.ts';
export { HeadRepair } from './head_repair.ts';
export { hasSecretHeaders, secretHeaders } from './headers.ts';
export { isMachineLocal } from './machine_local.ts';
export { parseUrl } from './parse_url.ts';
export { proxyRules } from './proxy.ts';
export { RedirectError } from './redirects.ts';
export { Renewable, type Tokens } from './renewable.ts';
export { requestErrorText } from './request_error.ts';
export {
  adminKeyFile,
  bodyDigest,
  bodyDigestParameter,
  keyDirectoryHeader,
  requestMac,
  signatureHeader,
  signRequest,
} from './request_signature.ts';
export { basicAuthOf, urlOf } from './request_url.ts';
export { retryAfterMs } from './retry_after.ts';
export { readSecret } from './secret.ts';
export { secretReferenceWarnings } from './secret_references.ts';
export { type OutgoingRequest, send, shownUrl } from './send.ts';
export { createAwsSigner } from './sigv4.ts';
export { statusText } from './status.ts';
export { trustSystemRoots } from './system_roots.ts';
export { tlsOptions } from './tls.ts';
export { transferEncodingError } from './transfer_encoding.ts';
