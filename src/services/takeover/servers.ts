/** The control thread's connections to the servers of `--take-over`. It only asks which program responds there, and whether that pages. */
import type { ServerSettings } from '../../bulk/migrate/index.ts';
import type { Clock } from '../../lib/base/index.ts';
import type { TakeoverDeps } from './takeover.ts';

const probeDeadlineMs = 10_000;

export interface Servers extends Pick<TakeoverDeps, 'probe' | 'pagingSinceMs'> {
  readonly settings: ServerSettings;
}

/** Rejects, naming the file and line, if the settings are invalid. */
export async function openServers(settingsFile: string, clock: Clock, version: string): Promise<Servers> {
  const { readServerSettings, SourceServer } = await import('../../bulk/migrate/index.ts');
  const settings = readServerSettings(settingsFile === '' ? undefined : settingsFile);
  const ask = async <T>(url: string, path: string, signal: AbortSignal): Promise<Partial<T>> => {
    const server = new SourceServer(url, settings, { clock, version, retryForMs: 0 });
    try {
      const within = AbortSignal.any([signal, AbortSignal.timeout(probeDeadlineMs)]);
      return (await server.data(`/api/v1/${path}`, {}, within)) as Partial<T>;
    } finally {
      server.close();
    }
  };
  return {
    settings,
    async probe(url, signal) {
      const { revision } = await ask<{ revision: string }>(url, 'status/buildinfo', signal);
      return revision?.startsWith('torchring-') ? 'torchring' : 'prometheus';
    },
    async pagingSinceMs(url, signal) {
      const { activeAlertmanagers } = await ask<{ activeAlertmanagers: unknown[] }>(
        url,
        'alertmanagers',
        signal,
      );
      if (!activeAlertmanagers?.length) return undefined;
      const { startTime = '' } = await ask<{ startTime: string }>(url, 'status/runtimeinfo', signal);
      return Date.parse(startTime) || 0;
    },
  };
}
