/** Loads blackbox.yml. */
import { readFileSync } from 'node:fs';
import { errorText } from '../../../lib/base/index.ts';
import { type Decoder, decode, decodeFileText, decodeYaml } from '../../../lib/config/index.ts';
import { dnsProber } from './dns.ts';
import { grpcProber } from './grpc.ts';
import { httpProber } from './http.ts';
import { icmpProber } from './icmp.ts';
import type { Prober } from './probe.ts';
import { choiceAmong, unsupportedProber } from './settings.ts';
import { tcpProber } from './tcp.ts';

const { field, optional } = decode;
const probers = { http: httpProber, tcp: tcpProber, dns: dnsProber, grpc: grpcProber, icmp: icmpProber };
const unsupportedKinds = ['unix', 'websocket'];

/** The settings of an unsupported prober. Any of them may be a secret, so `/config` hides them all. */
const unread: Decoder<unknown> = {
  zero: undefined,
  decode(node, scope) {
    if (node.kind === 'scalar') return decode.secret.decode(node, scope);
    return (node.kind === 'map' ? decode.map(unread) : decode.list(unread)).decode(node, scope);
  },
};

export interface Module {
  readonly kind: string;
  /** 0 if only the scrape's timeout applies. */
  readonly timeoutMs: number;
  readonly prober: Prober;
}

const moduleSection = decode.section(
  {
    kind: field('prober', choiceAmong(Object.keys(probers), unsupportedKinds)),
    timeoutMs: field('timeout', decode.goDuration),
    http: field('http', optional(httpProber)),
    tcp: field('tcp', optional(tcpProber)),
    dns: field('dns', optional(dnsProber)),
    grpc: field('grpc', optional(grpcProber)),
    icmp: field('icmp', optional(icmpProber)),
    unix: field('unix', unread),
    websocket: field('websocket', unread),
  },
  (raw, report): Module | undefined => {
    if (raw.kind === '') report('prober must be set');
    if (raw.kind === 'dns' && raw.dns === undefined) report('dns.query_name must be set for a DNS module');
    const failing = unsupportedProber({ [`the ${raw.kind} prober`]: unsupportedKinds.includes(raw.kind) });
    if (failing !== undefined) return { kind: raw.kind, timeoutMs: raw.timeoutMs, prober: failing };
    if (!Object.hasOwn(probers, raw.kind)) return undefined;
    const kind = raw.kind as keyof typeof probers;
    return { kind, timeoutMs: raw.timeoutMs, prober: raw[kind] ?? probers[kind].initial() };
  },
);

const configFile = decode.object({ modules: field('modules', decode.map(moduleSection)) });

/** `shownYaml` has its secrets hidden. As in the original, paths are relative to the working directory. */
export function loadConfig(file: string): { modules: Map<string, Module | undefined>; shownYaml: string } {
  let text: string;
  try {
    text = decodeFileText(readFileSync(file));
  } catch (error) {
    throw new Error(`failed to read ${file} (--config.file): ${errorText(error)}`);
  }
  const { value, shownYaml } = decodeYaml(text, configFile, { file });
  if (Object.keys(value.modules).length === 0) throw new Error(`${file}: no modules are defined`);
  return { modules: new Map(Object.entries(value.modules)), shownYaml };
}
