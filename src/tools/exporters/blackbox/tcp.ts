/** The TCP prober: connects, and optionally follows a script of lines to expect and send. */
import type { Socket } from 'node:net';
import type { RE2JS } from 're2js';
import { type Decoder, decode, type ObjectDecoder } from '../../../lib/config/index.ts';
import { splitHostPort } from '../address.ts';
import type { Probe, Prober } from './probe.ts';
import { ipFields, regex, sourceField, tlsField, unsupportedProber } from './settings.ts';
import { SocketReader } from './socket_reader.ts';
import { inspectTls, startTls } from './tls.ts';

const { field, string, bool, list, object } = decode;

/** Text, or the bytes of a `!!binary` value. */
const payload: Decoder<string | Buffer> = {
  zero: '',
  decode: (node, scope) =>
    node.kind === 'scalar' && node.tag === '!!binary'
      ? Buffer.from(node.text, 'base64')
      : string.decode(node, scope),
};

const label = object({ name: field('name', string), value: field('value', string) }, ({ name }, report) => {
  if (!/^[a-zA-Z_]\w*$/.test(name)) report(`invalid label name "${name}"`);
});

const step = object({
  expect: field('expect', decode.optional(regex)),
  expectBytes: field('expect_bytes', payload),
  labels: field('labels', list(label)),
  send: field('send', payload),
  skipsNewline: field('skip_newline_on_send', bool),
  startsTls: field('starttls', bool),
});

const settings = object({
  ip: ipFields,
  source: sourceField,
  steps: field('query_response', list(step)),
  checksRevoked: field('check_revoked', decode.bool),
  usesTls: field('tls', bool),
  tls: tlsField,
});

/** Skips lines until one matches, and returns the function that expands references to its groups. */
async function expectLine(reader: SocketReader, pattern: RE2JS) {
  for (let line = await reader.line(); line !== undefined; line = await reader.line()) {
    const matcher = pattern.matcher(line);
    if (!matcher.find()) continue;
    return (template: string): string =>
      template.replace(/\$(?:\$|\w+|\{\w+\})/g, (reference) => {
        if (reference === '$$') return '$';
        const name = reference.replace(/\W/g, '');
        const index = Number(pattern.namedGroups()[name] ?? name);
        return index <= pattern.groupCount() ? (matcher.group(index) ?? '') : '';
      });
  }
  return undefined;
}

async function run(probe: Probe, config: typeof settings.zero): Promise<void> {
  const { host, port } = splitHostPort(probe.target);
  const upgrade = async (plain: Socket): Promise<Socket> => {
    const secured = await startTls(probe, plain, probe.hostname || host, config.tls);
    inspectTls(probe, secured, config.tls)({ chainExpiry: true });
    return secured;
  };
  const socket = await probe.connect(await probe.resolve(host, config.ip), port, config.source);
  let reader = new SocketReader(config.usesTls ? await upgrade(socket) : socket);
  const setRegexFailed = probe.gauge(
    'probe_failed_due_to_regex',
    'Whether a regular expression failed the probe.',
  );
  const setBytesFailed = probe.gauge(
    'probe_failed_due_to_bytes',
    'Whether unexpected bytes failed the probe.',
  );
  for (const { expect, expectBytes, labels, send, skipsNewline, startsTls } of config.steps) {
    const expand = expect === undefined ? String : await expectLine(reader, expect);
    setRegexFailed(expand === undefined);
    if (expand === undefined) throw new Error(`no line matches ${expect?.pattern()}`);
    if (labels.length > 0) {
      probe.out.set(
        'probe_expect_info',
        'Matched content.',
        1,
        Object.fromEntries(labels.map(({ name, value }) => [name, expand(value)])),
      );
    }
    const expected = Buffer.from(expectBytes);
    if (!expected.equals(await reader.bytes(expected.length))) {
      setBytesFailed(true);
      throw new Error('the response differs from expect_bytes');
    }
    if (send.length > 0) {
      const data = typeof send === 'string' ? expand(send) + (skipsNewline ? '' : '\n') : send;
      await new Promise<void>((resolve, reject) =>
        reader.socket.write(data, (error) => (error ? reject(error) : resolve())),
      );
    }
    if (startsTls) reader = new SocketReader(await upgrade(reader.socket));
  }
}

export const tcpProber: ObjectDecoder<Prober> = decode.section(
  { config: decode.inline(settings) },
  ({ config }) =>
    unsupportedProber({ check_revoked: config.checksRevoked }) ?? ((probe) => run(probe, config)),
);
