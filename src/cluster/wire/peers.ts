/** Calls to and from other nodes, for the modules above this one. */
import { PeerClient } from '../../lib/rpc/index.ts';
import type { Members } from '../members/members.ts';
import type { UpperHandlers } from './handlers.ts';
import type { Transport } from './transport.ts';

export class Peers {
  /** host:port that others reach this node at. */
  readonly advertiseAddress: string;
  readonly #pool: Transport['pool'];
  readonly #members: Members;
  #handlers: UpperHandlers = {};

  constructor(advertiseAddress: string, pool: Transport['pool'], members: Members) {
    this.advertiseAddress = advertiseAddress;
    this.#pool = pool;
    this.#members = members;
  }

  get handlers(): UpperHandlers {
    return this.#handlers;
  }

  /** Registers handlers for the peers' calls; later registrations replace earlier ones of the same name. */
  handle(handlers: UpperHandlers): void {
    this.#handlers = { ...this.#handlers, ...handlers };
  }

  /** Calls to another node. They fail with TransportError while it is unknown. */
  client(nodeId: string): PeerClient {
    return new PeerClient(nodeId, this.#pool, () => this.addressOf(nodeId));
  }

  addressOf(id: string): string | undefined {
    return this.#members.get(id)?.meta.advertiseAddress;
  }
}
