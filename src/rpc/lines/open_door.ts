/** Loaded when a worker hears of other nodes: one that is alone goes without HTTP/2 in its memory. */
import type { Door, DoorDeps, DoorOptions } from './door.ts';

export type OpenedDoor = Pick<Door, 'port' | 'dial' | 'close'>;

/** Rejects when nothing can listen there, or the TLS files can't be used. */
export async function openDoor(options: DoorOptions, deps: DoorDeps): Promise<OpenedDoor> {
  const door = await import('./door.ts');
  return door.Door.open(options, deps);
}
