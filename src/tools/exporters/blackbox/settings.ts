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
} from '../../../lib/config/index.ts';
import { re2 } from '../../../lib/model/index.ts';
import type { IpSettings, Prober } from './probe.ts';

const { field, string, bool, checked } = decode;

export const choice = (...choices: string[]): Decoder<string> => choiceAmong(choices, []);

/** `unsupported` values are valid in the file, but fail the module's probes. */
export const choiceAmong = (choices: readonly string[], unsupported: readonly string[]): Decoder<string> =>
  checked(string, (text) =>
    choices.includes(text) || unsupported.includes(text)
      ? undefined
      : `"${text}" is not supported; use one of ${choices.join(', ')}`,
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

/** A prober that always fails, if one of the named features is used. */
export function unsupportedProber(features: Readonly<Record<string, boolean>>): Prober | undefined {
  const used = Object.keys(features).find((name) => features[name]);
  if (used === undefined) return undefined;
  const unsupported = `${used} is not supported; run blackbox_exporter for this module`;
  return Object.assign(() => Promise.reject(new Error(unsupported)), { unsupported });
}
