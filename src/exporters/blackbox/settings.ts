/** Settings that several probers share. */
import { isIP } from 'node:net';
import type { RE2JS } from 're2js';
import {
  type Decoder,
  decode,
  type FieldSpec,
  type InlineSpec,
  type TlsConfig,
  tlsConfig,
} from '../../config/index.ts';
import { re2 } from '../../model/index.ts';

const { field, string, bool, checked } = decode;

export interface IpSettings {
  readonly preferred: string;
  readonly fallback: boolean;
}

export const choice = (...choices: string[]): Decoder<string> =>
  checked(string, (text) =>
    choices.includes(text) ? undefined : `"${text}" is not supported; use one of ${choices.join(', ')}`,
  );

export const ipFields: InlineSpec<IpSettings> = decode.inline(
  decode.object<IpSettings>({
    preferred: field('preferred_ip_protocol', choice('ip4', 'ip6'), 'ip6'),
    fallback: field('ip_protocol_fallback', bool, true),
  }),
);

export const sourceField: FieldSpec<string> = field(
  'source_ip_address',
  checked(string, (text) => (text === '' || isIP(text) ? undefined : `"${text}" is not an IP address`)),
);

export const tlsField: FieldSpec<TlsConfig> = field('tls_config', tlsConfig, tlsConfig.initial());

export const regex: Decoder<RE2JS> = decode.mapped(string, (text) => re2().compile(text));

export const matches = (pattern: RE2JS, text: string): boolean => pattern.matcher(text).find();
