/** Loaded when a worker hears of other nodes: one that is alone goes without HTTP/2 in its memory. */
import type { StreamListener, StreamListenerDeps, StreamListenerOptions } from './listener.ts';

export type OpenedListener = Pick<StreamListener, 'port' | 'dial' | 'close'>;

/** Rejects when nothing can listen there, or the TLS files can't be used. */
export async function openListener(
  options: StreamListenerOptions,
  deps: StreamListenerDeps,
): Promise<OpenedListener> {
  const listener = await import('./listener.ts');
  return listener.StreamListener.open(options, deps);
}
