/** The two ways to a collector that `tracing.client_type` names: OTLP over gRPC, and over HTTP with protobuf. */
import { createSecureContext } from 'node:tls';
import { promisify } from 'node:util';
import { gzip } from 'node:zlib';
import { Client, compressionAlgorithms, credentials, Metadata } from '@grpc/grpc-js';
import { hostOfServerName, serverNameOf } from '../base/index.ts';
import { httpClient } from '../config/index.ts';
import { BodyBeginning, checkServerName, openDispatcher, send, tlsOptions } from '../http/index.ts';
import type { TracingConfig } from './config.ts';
import type { SpanExporter } from './tracer.ts';

const timeoutMsDefault = 10_000;
const connections = { perOriginMax: 2, idleMs: 30_000, connectTimeoutMs: 10_000 };
const responseBytesMax = 1_000;
const grpcPath = '/opentelemetry.proto.collector.trace.v1.TraceService/Export';

export function openExporter(config: TracingConfig): Promise<SpanExporter> {
  return config.clientType === 'grpc' ? openGrpc(config) : openHttp(config);
}

async function openHttp(config: TracingConfig): Promise<SpanExporter> {
  const section = { ...httpClient().initial(), tlsConfig: config.tlsConfig };
  const dispatcher = await openDispatcher(section, connections);
  const url = `${config.insecure ? 'http' : 'https'}://${config.endpoint}/v1/traces`;
  const isPacked = config.compression === 'gzip';
  return {
    async send(bytes) {
      const response = new BodyBeginning(responseBytesMax);
      const request = {
        method: 'POST',
        url,
        headers: {
          ...config.headers,
          'content-type': 'application/x-protobuf',
          ...(isPacked ? { 'content-encoding': 'gzip' } : {}),
        },
        body: isPacked ? await promisify(gzip)(bytes) : bytes,
        needsBody: true,
        signal: AbortSignal.timeout(config.timeoutMs || timeoutMsDefault),
        receive: () => response.take,
      } as const;
      const { status } = await send(request, section, dispatcher);
      if (status >= 300) throw new Error(`HTTP status ${status}: ${response.bytes.toString()}`);
    },
    close: () => void dispatcher.destroy(),
  };
}

/** The host of a gRPC target such as `collector:4317`, `[::1]:4317` or `dns:///collector:4317`. */
const hostOf = (endpoint: string): string =>
  endpoint
    .replace(/^(?:dns:(?=\D)|ipv[46]:)(?:.*\/)?/, '')
    .replace(/:\d+$/, '')
    .replace(/^\[|\]$/g, '');

async function openGrpc(config: TracingConfig): Promise<SpanExporter> {
  const tls = await tlsOptions(config.tlsConfig);
  const { rejectUnauthorized, servername = hostOf(config.endpoint) } = tls;
  const secured = credentials.createFromSecureContext(createSecureContext(tls), {
    rejectUnauthorized,
    checkServerIdentity: (name, certificate) => checkServerName(hostOfServerName(name), certificate),
  });
  const client = new Client(config.endpoint, config.insecure ? credentials.createInsecure() : secured, {
    'grpc.default_compression_algorithm':
      config.compression === 'gzip' ? compressionAlgorithms.gzip : compressionAlgorithms.identity,
    'grpc.ssl_target_name_override': serverNameOf(servername),
  });
  const metadata = new Metadata();
  for (const [name, value] of Object.entries(config.headers)) metadata.set(name, value);
  const bytesOf = (bytes: Uint8Array): Buffer => Buffer.from(bytes);
  return {
    send: (bytes) =>
      new Promise((resolve, reject) => {
        const deadline = Date.now() + (config.timeoutMs || timeoutMsDefault);
        client.makeUnaryRequest(grpcPath, bytesOf, bytesOf, bytes, metadata, { deadline }, (error) => {
          if (error === null) resolve();
          else reject(error);
        });
      }),
    close: () => client.close(),
  };
}
