/** How to connect to a server that history is read from: credentials, headers and TLS. */
import { readFileSync } from 'node:fs';
import { dirname } from 'node:path';
import {
  decode,
  decodeFileText,
  decodeYaml,
  type HttpClientConfig,
  hasAuthentication,
  httpClient,
  type SigV4Config,
  sigv4,
} from '../../../../lib/config/index.ts';

/** The fields have the names and meanings that they have in an entry of `remote_write`. Survives a structured clone. */
export interface ServerSettings {
  readonly headers: Readonly<Record<string, string>>;
  readonly httpClientConfig: HttpClientConfig;
  readonly sigv4: SigV4Config | undefined;
}

const settings = decode.object<ServerSettings>(
  {
    headers: decode.field('headers', decode.map(decode.string)),
    httpClientConfig: decode.inline(httpClient()),
    sigv4: decode.field('sigv4', decode.optional(sigv4)),
  },
  (given, report) => {
    if (given.sigv4 !== undefined && hasAuthentication(given.httpClientConfig))
      report('at most one of basic_auth, authorization, oauth2 or sigv4 must be configured');
  },
);

/** Without a file, the defaults. Throws an error that names the file and the line. */
export function readServerSettings(file: string | undefined): ServerSettings {
  if (file === undefined || file === '') return settings.initial();
  const options = { file, directory: dirname(file) };
  return decodeYaml(decodeFileText(readFileSync(file)), settings, options, settings.initial()).value;
}
