import type { DiscoveryConfig } from '../../collect/discovery/index.ts';
import type { RelabelConfig } from '../../collect/scrape/settings.ts';
import type { HttpClientConfig, SigV4Config } from '../../lib/config/index.ts';

/** One `alerting.alertmanagers` entry. */
export interface AlertmanagerEndpointConfig {
  readonly scheme: string;
  readonly pathPrefix: string;
  readonly timeoutMs: number;
  readonly apiVersion: 'v2';
  readonly httpClientConfig: HttpClientConfig;
  readonly sigv4: SigV4Config | undefined;
  readonly serviceDiscoveryConfigs: readonly DiscoveryConfig[];
  readonly relabelConfigs: readonly RelabelConfig[];
  readonly alertRelabelConfigs: readonly RelabelConfig[];
}
