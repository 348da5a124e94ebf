export type { FieldSpec, Fields, InlineDecoder, InlineSpec, ObjectDecoder, Report } from './collections.ts';
export * as decode from './decode.ts';
export {
  type Compatibility,
  type Decoded,
  type DecodeOptions,
  type Decoder,
  decodeValue,
  decodeYaml,
  decodeYamlDocuments,
  type Scope,
} from './decoder.ts';
export { digestOf } from './digest.ts';
export { findPlace, type MapNode, type ScalarNode, type YamlNode } from './document.ts';
export { effectiveValues, printYaml, type Values } from './effective_values.ts';
export { ConfigError, type ConfigProblem, formatProblem } from './errors.ts';
export { decodeFileText } from './file_text.ts';
export { type GoUrl, parseGoUrl } from './go_url.ts';
export { hasAuthentication, httpClient, httpHeaders, sigv4, tlsConfig } from './http_client.ts';
export type {
  AuthorizationConfig,
  BasicAuthConfig,
  HttpClientConfig,
  HttpHeaderConfig,
  OAuth2Config,
  ProxyConfig,
  SigV4Config,
  TlsConfig,
  TlsVersion,
} from './http_client_types.ts';
export { parseJson } from './json_syntax.ts';
export { formatByteSize, parseByteSize, parseGoDuration } from './quantities.ts';
export { legacyNameProblem, relabelConfigs, relabelDocument } from './relabel.ts';
export type { RelabelAction, RelabelConfig } from './relabel_types.ts';
export { Relabeler } from './relabeler.ts';
export { joinDirectory } from './scalars.ts';
export { hasHiddenSecrets } from './shown_yaml.ts';
export { timeZoneId } from './time_zone.ts';
export { checkYaml } from './yaml_input.ts';
