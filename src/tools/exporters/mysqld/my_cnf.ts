/** Connection settings from my.cnf, the flags and the environment. */
import { existsSync, readFileSync } from 'node:fs';
import { errorText } from '../../../lib/base/index.ts';
import { decodeFileText } from '../../../lib/config/index.ts';
import { splitHostPort } from '../address.ts';
import type { Flags } from '../flags.ts';

export type Section = Readonly<Record<string, string>>;

/** As in mysqld_exporter, the only escape is `\"` between double quotes. */
function parseOptionValue(text: string): string {
  const [, quote, content = text.replace(/\s+[#;].*/, '')] =
    /^("""|["'`])(.*)\1\s*(?:[#;].*)?$/.exec(text) ?? [];
  const value = quote === '"' ? content.replaceAll('\\"', '"') : content;
  return value.replace(/\$\{(\w+)\}|\$(\w+)/g, (whole, braced, bare) => process.env[braced ?? bare] ?? whole);
}

/** Errors give the line's number but not its text, which may hold a password. */
function parseSections(text: string): Map<string, Section> {
  const sections = new Map<string, Record<string, string>>();
  let current: Record<string, string> | undefined;
  for (const [index, line] of text
    .split(/\r\n?|\n/)
    .map((one) => one.trim())
    .entries()) {
    if (/^([#;]|$)/.test(line)) continue;
    const name = /^\[(.+?)\]/.exec(line)?.[1]?.trim();
    const [, key, value = 'true'] = /^([\w.-]+)\s*(?:[=:]\s*(.*)|[#;].*)?$/.exec(line) ?? [];
    if (name !== undefined) {
      current = sections.get(name) ?? {};
      sections.set(name, current);
    } else if (line.startsWith('!'))
      throw new Error(`line ${index + 1}: !include and !includedir are not supported`);
    else if (key === undefined || current === undefined)
      throw new Error(`line ${index + 1}: expected [section] or, within one, key = value`);
    else current[key.replaceAll('_', '-')] = parseOptionValue(value);
  }
  return sections;
}

/** The settings for `host:port` or `unix:///path`. */
export function addressSettings(address: string): Section {
  if (address.startsWith('unix://')) return { socket: address.slice('unix://'.length) };
  const { host, port } = splitHostPort(address);
  return { host, port: String(port), socket: '' };
}

function checkSection(name: string, { port = '', tls = 'false' }: Section): void {
  if (!/^\d+$/.test(port) || Number(port) > 65_535) throw new Error(`[${name}]: invalid port "${port}"`);
  if (!['true', 'false', 'skip-verify'].includes(tls))
    throw new Error(`[${name}]: tls = ${tls} is not supported; use true, false or skip-verify`);
}

/** The sections that have a user. `[client.x]` inherits from `[client]`, and that from the flags. */
export function loadSections(flags: Flags): Map<string, Section> {
  const file = flags.text('config.my-cnf');
  const base = {
    port: '3306',
    ...flags.parsed('mysqld.address', addressSettings),
    'ssl-skip-verfication': String(flags.isOn('tls.insecure-skip-verify')),
  };
  try {
    const written = parseSections(
      existsSync(file) || flags.isGiven('config.my-cnf') ? decodeFileText(readFileSync(file)) : '',
    );
    const password = process.env['MYSQLD_EXPORTER_PASSWORD'] ?? '';
    written.set('client', { user: flags.text('mysqld.username'), password, ...written.get('client') });
    const sections = new Map<string, Section>();
    for (const [name, own] of written) {
      const section: Section = { ...base, ...written.get(name.replace(/\..*/, '')), ...own };
      if (!section['user']) continue;
      checkSection(name, section);
      sections.set(name, section);
    }
    if (sections.size === 0)
      throw new Error('no user is configured; set one in [client] or with --mysqld.username');
    return sections;
  } catch (error) {
    throw new Error(`${file}: ${errorText(error)}`);
  }
}
