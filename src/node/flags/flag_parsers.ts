/** How the texts of flags are read: each throws an Error with what is wrong. */

import { isIP } from 'node:net';
import { parseGoUrl } from '../../lib/config/index.ts';
import { AnchoredRegex, parseGoBool } from '../../lib/model/index.ts';

export const identity = (text: string): string => text;

export function nonEmpty(text: string): string {
  if (text === '') throw new Error('must not be empty');
  return text;
}

export function oneOf<T extends string>(values: readonly T[]): (text: string) => T {
  return (text) => {
    const found = values.find((value) => value === text);
    if (found === undefined) throw new Error(`must be one of ${values.join(', ')}`);
    return found;
  };
}

export function wholeNumber(min: number, max: number): (text: string) => number {
  return (text) => {
    const value = Number(text);
    if (!/^[0-9]+$/.test(text) || value < min || value > max) {
      throw new Error(`must be a whole number from ${min} to ${max}`);
    }
    return value;
  };
}

/** A truth value as Go's ParseBool takes it. */
export function parseSwitch(text: string): boolean {
  const value = parseGoBool(text);
  if (value !== undefined) return value;
  throw new Error('must be true or false');
}

const portMax = 65_535;

/** `host:port` where the host may be empty, an IPv6 address in brackets, or a name. */
export function parseAddress(text: string): string {
  const found = /^(?:\[([^\]]*)\]|([^:]*)):([0-9]{1,5})$/.exec(text);
  const [, bracketed, , port = ''] = found ?? [];
  const isBadIpv6 = bracketed?.includes(':') === true && isIP(bracketed) !== 6;
  if (found === null || Number(port) > portMax || isBadIpv6) throw new Error('must be host:port');
  // Go accepts brackets around any host, and Helm charts write `[$(POD_IP)]:9094` for both address families.
  return bracketed === undefined || bracketed.includes(':') ? text : `${bracketed}:${port}`;
}

export function pattern(text: string): string {
  AnchoredRegex.compile(text);
  return text;
}

export function optionalAddress(text: string): string {
  return text === '' ? text : parseAddress(text);
}

export function addresses(text: string): readonly string[] {
  return [parseAddress(text)];
}

/** A peer: `host:port`, or a bare name for the default port. */
export function peers(text: string): readonly string[] {
  if (text.includes(':')) return [parseAddress(text)];
  if (!/^[A-Za-z0-9]([-A-Za-z0-9._]*[A-Za-z0-9])?$/.test(text))
    throw new Error('must be host:port or a name');
  return [text];
}

/** A path alone stands for the default address under that path. */
export function externalUrl(text: string): string {
  if (text === '' || /^\/(?!\/)/.test(text)) return text;
  const { scheme, host } = parseGoUrl(text);
  if ((scheme !== 'http' && scheme !== 'https') || host === '') {
    throw new Error('must be an http or https URL, or a path');
  }
  return text;
}

export function identifier(text: string): string {
  if (text !== '' && !/^[A-Za-z0-9]([-A-Za-z0-9._]{0,62})$/.test(text)) {
    throw new Error('must be letters, digits, dots, dashes and underscores, at most 63');
  }
  return text;
}
