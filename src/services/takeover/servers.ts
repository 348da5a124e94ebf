/** The control thread's connections to the servers of `--take-over`. It only asks which program responds there. */
import type { ServerSettings } from '../../bulk/migrate/index.ts';
import type { Clock } from '../../lib/base/index.ts';
import type { TakeoverDeps } from './takeover.ts';

const probeDeadlineMs = 10_000;

export interface Servers extends Pick<TakeoverDeps, 'probe'> {
  readonly settings: ServerSettings;
}

/** Rejects, naming the file and line, if the settings are invalid. */
export async function openServers(settingsFile: string, clock: Clock, version: string): Promise<Servers> {
  const { readServerSettings, SourceServer } = await import('../../bulk/migrate/index.ts');
  const settings = readServerSettings(settingsFile === '' ? undefined : settingsFile);
  const probe: Servers['probe'] = async (url, signal) => {
    const server = new SourceServer(url, settings, { clock, version, retryForMs: 0 });
    try {
      const within = AbortSignal.any([signal, AbortSignal.timeout(probeDeadlineMs)]);
      const { revision } = (await server.data('/api/v1/status/buildinfo', {}, within)) as {
        revision?: string;
      };
      return revision?.startsWith('torchring-') ? 'torchring' : 'prometheus';
    } finally {
      server.close();
    }
  };
  return { settings, probe };
}
