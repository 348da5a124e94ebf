/** The control thread's connections to the servers of `--take-over`. It only asks which program responds there, and whether that pages. */
import type { ServerSettings, SourceServer } from '../../bulk/migrate/index.ts';
import type { Clock } from '../../lib/base/index.ts';
import type { TakeoverDeps } from './takeover.ts';

const probeDeadlineMs = 10_000;

export interface Servers extends Pick<TakeoverDeps, 'probe' | 'pagingSinceMs'> {
  readonly settings: ServerSettings;
}

/** Rejects, naming the file and line, if the settings are invalid. */
export async function openServers(settingsFile: string, clock: Clock, version: string): Promise<Servers> {
  const migrate = await import('../../bulk/migrate/index.ts');
  const { hasAlertmanager, startedMsOf } = await import('./thread/server_state.ts');
  const settings = migrate.readServerSettings(settingsFile === '' ? undefined : settingsFile);
  const ask = async <T>(
    url: string,
    signal: AbortSignal,
    read: (server: SourceServer, within: AbortSignal) => Promise<T>,
  ): Promise<T> => {
    const server = new migrate.SourceServer(url, settings, { clock, version, retryForMs: 0 });
    try {
      return await read(server, AbortSignal.any([signal, AbortSignal.timeout(probeDeadlineMs)]));
    } finally {
      server.close();
    }
  };
  return {
    settings,
    probe: (url, signal) =>
      ask(url, signal, async (server, within) => {
        const { revision } = (await server.data('/api/v1/status/buildinfo', {}, within)) as {
          revision?: string;
        };
        return revision?.startsWith('torchring-') ? 'torchring' : 'prometheus';
      }),
    pagingSinceMs: (url, signal) =>
      ask(url, signal, async (server, within) =>
        (await hasAlertmanager(server, within)) ? startedMsOf(server, within) : undefined,
      ),
  };
}
