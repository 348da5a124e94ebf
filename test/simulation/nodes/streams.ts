/**
 * Worker streams between nodes: ordered and delayed. Peers see a process end when its streams close, or not at all if
 * its machine has lost power.
 */
import { Duplex } from 'node:stream';
import { CodedError } from '../../../src/base/index.ts';
import type { OpenedListener, StreamListenerDeps } from '../../../src/rpc/index.ts';
import type { Host, VirtualNetwork } from './network.ts';
import type { World } from './world.ts';

interface Listening extends Host {
  readonly onCaller: StreamListenerDeps['onCaller'];
}

const connectMs = 3_000;

export class VirtualStreams {
  readonly #world: World;
  readonly #network: VirtualNetwork;
  readonly #listeners = new Map<number, Listening>();
  #lastPort = 0;

  constructor(world: World, network: VirtualNetwork) {
    this.#world = world;
    this.#network = network;
  }

  open(host: Host, { onCaller }: StreamListenerDeps): OpenedListener {
    const port = ++this.#lastPort;
    this.#listeners.set(port, { ...host, onCaller });
    return {
      port,
      close: () => this.#listeners.delete(port),
      dial: ({ port: to }) => this.#dial(host, port, this.#listeners.get(to)),
    };
  }

  async #dial(host: Host, port: number, listener: Listening | undefined): Promise<Duplex> {
    if (listener === undefined || listener.process.hasEnded)
      throw new CodedError('refused', 'nobody listens');
    const [there, back] = [this.#network.inOrder(host, listener), this.#network.inOrder(listener, host)];
    const ours: Duplex = this.#end(host, there, () => theirs);
    const theirs: Duplex = this.#end(listener, back, () => ours);
    return new Promise((resolve, reject) => {
      const timer = host.process.after(connectMs, () => {
        ours.destroy();
        reject(new CodedError('timeout', `${listener.id} has not answered`));
      });
      there(() => {
        back(() => {
          timer.cancel();
          resolve(ours);
        });
        listener.onCaller({ nodeId: host.id, port }, theirs);
      });
    });
  }

  #end({ process }: Host, send: (arrive: () => void) => void, other: () => Duplex): Duplex {
    const hangUp = (): void => {
      if (!process.hasLostPower) send(() => other().destroy());
    };
    process.onEnd(hangUp);
    return new Duplex({
      read: () => undefined,
      write: (piece: Buffer, _, done) => {
        if (process.hasEnded) return;
        this.#world.note();
        send(() => other().push(piece));
        done();
      },
      destroy: (error, done) => {
        hangUp();
        done(error);
      },
    });
  }
}
