import type { TlsConfig } from '../config/index.ts';

export interface TracingConfig {
  readonly clientType: 'grpc' | 'http';
  readonly endpoint: string;
  readonly samplingFraction: number;
  readonly insecure: boolean;
  readonly tlsConfig: TlsConfig;
  readonly headers: Readonly<Record<string, string>>;
  readonly compression: '' | 'gzip';
  readonly timeoutMs: number;
}
