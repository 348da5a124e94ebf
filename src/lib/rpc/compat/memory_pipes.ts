/** Two connected pipes within one thread. */
import { type Pipe, TransportPipe } from '../channel/pipe.ts';

export function memoryPipes(): [Pipe, Pipe] {
  const towards = (other: () => TransportPipe): TransportPipe =>
    new TransportPipe({
      send: (packet) => queueMicrotask(() => other().received(packet)),
      close: (error) => queueMicrotask(() => other().lost(error)),
    });
  const a: TransportPipe = towards(() => b);
  const b: TransportPipe = towards(() => a);
  return [a, b];
}
