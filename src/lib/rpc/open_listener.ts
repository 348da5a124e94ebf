/** A worker loads gRPC only when it hears of other nodes, so a single node goes without it. */
import type { ListenerDeps, ListenerOptions, WorkerListener } from './listener_types.ts';

/** Rejects when no port can be bound, or the TLS files are unusable. */
export async function openListener(options: ListenerOptions, deps: ListenerDeps): Promise<WorkerListener> {
  const { listen } = await import('./grpc/worker_listener.ts');
  return listen(options, deps);
}
