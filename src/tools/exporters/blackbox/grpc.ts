/** The gRPC prober: one call of the standard health check, on a socket whose certificate it can inspect. */
import { decode, type ObjectDecoder } from '../../../lib/config/index.ts';
import { splitHostPort } from '../address.ts';
import { requestHttp2 } from './http_request.ts';
import type { Probe, Prober } from './probe.ts';
import { ipFields, tlsField, unsupportedProber } from './settings.ts';
import { inspectTls, startTls } from './tls.ts';

const { field, string } = decode;
const servingStatuses = ['UNKNOWN', 'SERVING', 'NOT_SERVING', 'SERVICE_UNKNOWN'];
const codes = { unknown: 2, deadlineExceeded: 4, unavailable: 14 };
const frameHeaderBytes = 5;
/** Protobuf tags of the only field of the request and of the response. */
const serviceTag = 0x0a;
const statusTag = 0x08;

const settings = decode.object({
  ip: ipFields,
  service: field('service', string),
  metadata: field('metadata', decode.map(decode.list(decode.secret))),
  checksRevoked: field('check_revoked', decode.bool),
  usesTls: field('tls', decode.bool),
  tls: tlsField,
});
type Settings = typeof settings.zero;

const varint = (value: number): number[] =>
  value < 0x80 ? [value] : [(value & 0x7f) | 0x80, ...varint(value >> 7)];

function requestFrame(service: string): Buffer {
  const name = Buffer.from(service);
  const frame = Buffer.concat([
    Buffer.alloc(frameHeaderBytes),
    Buffer.of(serviceTag, ...varint(name.length)),
    name,
  ]);
  frame.writeUInt32BE(frame.length - frameHeaderBytes, 1);
  return frame;
}

async function check(probe: Probe, config: Settings, authority: string, address: string) {
  const { host, port } = splitHostPort(authority, config.usesTls ? 443 : 80);
  const plain = await probe.connect(address, port);
  const secured = config.usesTls ? await startTls(probe, plain, host, config.tls, ['h2']) : undefined;
  const exportTls = secured && inspectTls(probe, secured, config.tls);
  const metadata = Object.entries(config.metadata).map(([name, values]) => [
    name.toLowerCase(),
    values.join(','),
  ]);
  const response = await requestHttp2(probe, secured ?? plain, {
    method: 'POST',
    path: '/grpc.health.v1.Health/Check',
    headers: {
      ...Object.fromEntries(metadata),
      host: authority,
      'content-type': 'application/grpc',
      te: 'trailers',
    },
    body: requestFrame(config.service),
  });
  let start = Buffer.alloc(0);
  for await (const chunk of response.body)
    start = Buffer.concat([start, chunk]).subarray(0, frameHeaderBytes + 2);
  const [tag, value = 0] = start.subarray(frameHeaderBytes);
  return {
    exportTls,
    code: Number(response.header('grpc-status')[0] ?? codes.unknown),
    status: servingStatuses[tag === statusTag ? value : 0],
  };
}

async function run(probe: Probe, config: Settings): Promise<void> {
  probe.declarePhases('grpc', ['resolve']);
  const setTls = probe.gauge('probe_grpc_ssl', 'Whether the connection used TLS.');
  const setCode = probe.gauge('probe_grpc_status_code', 'gRPC status code of the health check.');
  const setStatus = (current?: string): void => {
    for (const status of servingStatuses) {
      probe.out.set(
        'probe_grpc_healthcheck_response',
        'Result of the health check.',
        Number(status === current),
        { serving_status: status },
      );
    }
  };
  const authority = probe.target.replace(/^https?:\/\/|\/.*/g, '');
  const address = await probe.timed('resolve', () =>
    probe.resolve(splitHostPort(authority, 0).host, config.ip),
  );
  probe.addPhase('check', 0);
  setStatus();
  // This code remains if the probe times out.
  setCode(codes.deadlineExceeded);
  const { code, status, exportTls } = await probe
    .timed('check', () => check(probe, config, authority, address))
    .catch((error: unknown) => {
      setCode(codes.unavailable);
      throw error;
    });
  setCode(code);
  if (code !== 0) throw new Error(`the health check failed with gRPC status ${code}`);
  setStatus(status);
  setTls(exportTls !== undefined);
  exportTls?.({});
  if (status !== 'SERVING') throw new Error(`the service is ${status}`);
}

export const grpcProber: ObjectDecoder<Prober> = decode.section(
  { config: decode.inline(settings) },
  ({ config }) =>
    unsupportedProber({ check_revoked: config.checksRevoked }) ?? ((probe) => run(probe, config)),
);
