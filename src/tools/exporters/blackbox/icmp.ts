/** The ICMP prober. Node.js has no raw sockets, so it runs the system's `ping`. */
import { execFile } from 'node:child_process';
import { promisify } from 'node:util';
import { decode, type ObjectDecoder } from '../../../lib/config/index.ts';
import { stopwatch } from '../timing.ts';
import type { Probe, Prober } from './probe.ts';
import { ipFields, sourceField } from './settings.ts';

const { field, uint } = decode;
const options =
  process.platform === 'linux'
    ? { source: '-I', ttl: '-t', dontFragment: '-Mdo' }
    : { source: '-S', ttl: '-m', dontFragment: '-D' };
/** `ping` measures the round trip with a timestamp in the payload. */
const payloadBytesMin = 16;

const settings = decode.object({
  ip: ipFields,
  source: sourceField,
  payloadBytes: field('payload_size', uint),
  dontFragment: field('dont_fragment', decode.bool),
  ttl: field(
    'ttl',
    decode.checked(uint, (ttl) => (ttl > 255 ? 'ttl cannot exceed 255' : undefined)),
  ),
});

async function run(probe: Probe, config: typeof settings.zero): Promise<void> {
  probe.declarePhases('icmp', ['resolve', 'setup', 'rtt']);
  // `ping` gets the resolved address, never the request's text.
  const address = await probe.timed('resolve', () => probe.resolve(probe.target, config.ip));
  const words = ['-n', '-c', '1'];
  if (config.source !== '') words.push(options.source, config.source);
  if (config.ttl > 0) words.push(options.ttl, String(config.ttl));
  if (config.payloadBytes > 0) words.push('-s', String(Math.max(payloadBytesMin, config.payloadBytes)));
  if (config.dontFragment) words.push(options.dontFragment);
  const elapsed = stopwatch();
  const { stdout } = await promisify(execFile)('ping', [...words, address], {
    signal: probe.createSignal(),
    env: { ...process.env, LC_ALL: 'C' },
  });
  const seconds = Number(/time=([\d.]+)/.exec(stdout)?.[1]) / 1000;
  probe.addPhase('rtt', seconds);
  probe.addPhase('setup', elapsed() - seconds);
  probe.out.set(
    'probe_icmp_reply_hop_limit',
    'TTL of the reply.',
    Number(/(?:ttl|hlim)=(\d+)/.exec(stdout)?.[1]),
  );
}

export const icmpProber: ObjectDecoder<Prober> = decode.section(
  { config: decode.inline(settings) },
  ({ config }) =>
    (probe) =>
      run(probe, config),
);
