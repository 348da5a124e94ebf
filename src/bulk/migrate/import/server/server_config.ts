/** What a Prometheus' own configuration says about the samples that it returns. */
import { parse } from 'yaml';
import { InputBudget } from '../../../../lib/base/index.ts';
import { checkYaml } from '../../../../lib/config/index.ts';
import { parseDuration } from '../../../../lib/model/index.ts';
import type { ExternalLabels } from './external_labels.ts';
import { SourceError } from './source_error.ts';
import type { SourceServer } from './source_server.ts';

export interface ServerConfig {
  readonly externalLabels: ExternalLabels;
  readonly outOfOrderWindowMs: number;
  /** It also returns the samples of other servers. */
  readonly hasRemoteRead: boolean;
}

/** Undefined if the server does not show its configuration, as Mimir and hosted services do not. */
export async function serverConfigOf(
  server: Pick<SourceServer, 'data'>,
  signal: AbortSignal,
): Promise<ServerConfig | undefined> {
  let text: unknown;
  try {
    text = ((await server.data('/api/v1/status/config', {}, signal)) as { yaml?: unknown } | undefined)?.yaml;
  } catch (error) {
    if (error instanceof SourceError && error.kind === 'fatal') return undefined;
    throw error;
  }
  if (typeof text !== 'string') return undefined;
  // The whole file can have megabytes.
  const sections = text.match(/^(global|storage):.*(\n( .*)?)*/gm) ?? [];
  const yaml = sections.join('\n');
  checkYaml(yaml, new InputBudget("the server's configuration"));
  const config = parse(yaml, { schema: 'failsafe', uniqueKeys: false, logLevel: 'error' });
  const labels: [string, string][] = Object.entries(config?.global?.external_labels ?? {});
  // Prometheus shows the window in milliseconds under a name of its own, and as the user wrote it.
  const { outofordertimewindow: shown, out_of_order_time_window: written = '0' } =
    config?.storage?.tsdb ?? {};
  return {
    externalLabels: Object.fromEntries(labels.filter(([, value]) => value !== '')),
    outOfOrderWindowMs: Number(shown) || Number(parseDuration(written)) || 0,
    hasRemoteRead: /^remote_read:/m.test(text),
  };
}
