/** The DNS prober, over UDP, TCP or TLS. */
import { randomInt } from 'node:crypto';
import { createSocket } from 'node:dgram';
import { on, once } from 'node:events';
import { isIPv6 } from 'node:net';
import type { Answer, Question } from 'dns-packet';
import { decode, type ObjectDecoder } from '../../../lib/config/index.ts';
import { splitHostPort } from '../address.ts';
import type { Probe, Prober } from './probe.ts';
import {
  choice,
  choiceAmong,
  ipFields,
  matches,
  regex,
  sourceField,
  tlsField,
  unsupportedProber,
} from './settings.ts';
import { SocketReader } from './socket_reader.ts';
import { startTls } from './tls.ts';

const { field, string, bool, list, object } = decode;
const responseCodes =
  'NOERROR FORMERR SERVFAIL NXDOMAIN NOTIMP REFUSED YXDOMAIN YXRRSET NXRRSET NOTAUTH NOTZONE'.split(' ');
const queryTypes = 'A AAAA ANY CAA CNAME DNAME MX NS PTR SOA SRV TXT'.split(' ');
/** The other record types that blackbox_exporter accepts. */
const unsupportedTypes =
  `AFSDB AMTRELAY APL ATMA AVC AXFR CDNSKEY CDS CERT CSYNC DHCID DLV DNSKEY DS EID EUI48 EUI64 GID GPOS
  HINFO HIP HTTPS IPSECKEY ISDN IXFR KEY KX L32 L64 LOC LP MAILA MAILB MB MD MF MG MINFO MR NAPTR NID NIMLOC NINFO NSAP-PTR NSEC
  NSEC3 NSEC3PARAM NULL NXT OPENPGPKEY OPT PX RESINFO RKEY RP RRSIG RT SIG SMIMEA SPF SSHFP SVCB TA TALINK TKEY TLSA TSIG UID
  UINFO UNSPEC URI X25 ZONEMD`.split(/\s+/);

const validator = object({
  anyMatches: field('fail_if_matches_regexp', list(regex)),
  allMatch: field('fail_if_all_match_regexp', list(regex)),
  anyDiffers: field('fail_if_not_matches_regexp', list(regex)),
  noneMatches: field('fail_if_none_matches_regexp', list(regex)),
});

const settings = object({
  ip: ipFields,
  source: sourceField,
  transport: field('transport_protocol', choice('udp', 'tcp'), 'udp'),
  usesTls: field('dns_over_tls', bool),
  tls: tlsField,
  name: field('query_name', string),
  type: field('query_type', choiceAmong(queryTypes, unsupportedTypes), 'ANY'),
  class: field('query_class', choice('IN', 'CS', 'CH', 'HS', 'ANY'), 'IN'),
  isRecursive: field('recursion_desired', bool, true),
  codes: field('valid_rcodes', list(choice(...responseCodes))),
  answer: field('validate_answer_rrs', validator, validator.initial()),
  authority: field('validate_authority_rrs', validator, validator.initial()),
  additional: field('validate_additional_rrs', validator, validator.initial()),
});
type Settings = typeof settings.zero;

const absolute = (name: string): string => name.replace(/\.?$/, '.');
const quoted = (text: unknown): string => `"${String(text).replace(/["\\]/g, '\\$&')}"`;

function dataFields(record: Answer): unknown[] {
  switch (record.type) {
    case 'A':
    case 'AAAA':
      return [record.data];
    case 'CNAME':
    case 'DNAME':
    case 'NS':
    case 'PTR':
      return [absolute(record.data)];
    case 'MX':
      return [record.data.preference, absolute(record.data.exchange)];
    case 'TXT':
      return [record.data].flat().map(quoted);
    case 'SRV':
      return [record.data.priority, record.data.weight, record.data.port, absolute(record.data.target)];
    case 'CAA':
      return [record.data.flags, record.data.tag, quoted(record.data.value)];
    case 'SOA': {
      const { mname, rname, serial, refresh, retry, expire, minimum } = record.data;
      return [absolute(mname), absolute(rname), serial, refresh, retry, expire, minimum];
    }
    default:
      return [];
  }
}

/** The zone file form, which the validators match against. */
const recordText = (record: Answer): string =>
  record.type === 'OPT'
    ? 'OPT'
    : [absolute(record.name), record.ttl, record.class, record.type, dataFields(record).join(' ')].join('\t');

function isValid(records: readonly string[], rules: typeof validator.zero): boolean {
  const { anyMatches, allMatch, anyDiffers, noneMatches } = rules;
  if (records.length === 0) return anyDiffers.length === 0 && noneMatches.length === 0;
  const some = (patterns: typeof allMatch) =>
    patterns.some((pattern) => records.some((text) => matches(pattern, text)));
  const all = (patterns: typeof allMatch) =>
    patterns.every((pattern) => records.every((text) => matches(pattern, text)));
  return (
    !some(anyMatches) &&
    all(anyDiffers) &&
    (allMatch.length === 0 || !all(allMatch)) &&
    (noneMatches.length === 0 || some(noneMatches))
  );
}

async function exchange(probe: Probe, config: Settings, query: Buffer): Promise<Buffer> {
  const { host, port } = splitHostPort(probe.target, config.usesTls ? 853 : 53);
  const address = await probe.timed('resolve', () => probe.resolve(host, config.ip));
  if (config.transport === 'tcp') {
    const socket = await probe.timed('connect', async () => {
      const plain = await probe.connect(address, port, config.source);
      return config.usesTls ? startTls(probe, plain, host, config.tls) : plain;
    });
    const reader = new SocketReader(socket);
    socket.write(Buffer.concat([Buffer.of(query.length >> 8, query.length & 0xff), query]));
    return probe.timed('request', async () => reader.bytes((await reader.bytes(2)).readUInt16BE()));
  }
  const socket = createSocket(isIPv6(address) ? 'udp6' : 'udp4').on('error', (error) =>
    probe.log(error.message),
  );
  probe.onEnd(() => socket.close());
  await probe.timed('connect', () => {
    socket.bind(0, config.source || undefined).connect(port, address);
    return once(socket, 'connect');
  });
  return probe.timed('request', async () => {
    socket.send(query);
    for await (const [message] of on(socket, 'message', { close: ['close'] })) {
      const hasSameId = query.subarray(0, 2).equals(message.subarray(0, 2));
      if (hasSameId) return message;
    }
    throw new Error('timeout');
  });
}

async function run(probe: Probe, config: Settings): Promise<void> {
  probe.declarePhases('dns', ['resolve', 'connect', 'request']);
  const setSucceeded = probe.gauge('probe_dns_query_succeeded', 'Whether the server responded.');
  const sections = (['answer', 'authority', 'additional'] as const).map((name) => ({
    name,
    setCount: probe.gauge(`probe_dns_${name}_rrs`, `Records in the ${name} section.`),
  }));
  const { default: packet } = await import('dns-packet');
  const question = { name: config.name, type: config.type, class: config.class } as Question;
  const query = packet.encode({
    id: randomInt(2 ** 16),
    flags: config.isRecursive ? packet.RECURSION_DESIRED : 0,
    questions: [question],
  });
  const {
    flags = 0,
    answers = [],
    authorities = [],
    additionals = [],
  } = packet.decode(await exchange(probe, config, query));
  const records = { answer: answers, authority: authorities, additional: additionals };
  setSucceeded(true);
  for (const { name, setCount } of sections) setCount(records[name].length);
  if (config.type === 'SOA') {
    probe.out.set(
      'probe_dns_serial',
      'Serial number of the zone.',
      answers.find((record) => record.type === 'SOA')?.data.serial ?? 0,
    );
  }
  const code = responseCodes[flags & 0xf] ?? String(flags & 0xf);
  if (config.codes.length > 0 ? !config.codes.includes(code) : code !== 'NOERROR')
    throw new Error(`invalid response code ${code}`);
  for (const { name } of sections) {
    const texts = records[name].map(recordText);
    if (!isValid(texts, config[name])) throw new Error(`validate_${name}_rrs rejects [${texts.join(', ')}]`);
  }
}

export const dnsProber: ObjectDecoder<Prober> = decode.section(
  { config: decode.inline(settings) },
  ({ config }, report) => {
    if (config.name === '') report('query_name must be set for a DNS module');
    if (config.usesTls && config.transport !== 'tcp') report('dns_over_tls requires transport_protocol: tcp');
    const unsupported = unsupportedProber({
      [`query_type ${config.type}`]: unsupportedTypes.includes(config.type),
    });
    return unsupported ?? ((probe) => run(probe, config));
  },
);
