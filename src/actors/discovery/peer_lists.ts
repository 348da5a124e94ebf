/**
 * Lets a node that cannot reach a discovery source take the last result from a peer. A node offers lists of JSON items
 * by key, and sends them in pages.
 */
import { type Backoff, backoffMs, type Clock, pause, type Random } from '../../lib/base/index.ts';
import { type Calls, type ControlCall, controlCall } from '../../lib/calls/index.ts';

/** Encoding a page must not delay gossip or Raft. */
const pageLength = 256 * 1024;
/** Returns null if the node does not have the list. */
const pageCall: ControlCall<PageRequest, Page | null> = controlCall('peerList');
/** A list that is being sent is kept this long after each page, so that changes do not restart the transfer. */
const transferIdleMs = 2 * pageCall.deadlineMs;
const backoff: Backoff = { firstMs: 250, maxMs: 15_000 };

interface PageRequest {
  readonly key: string;
  /** Both 0 for the first page. */
  readonly transfer: number;
  readonly offset: number;
}

interface Page {
  readonly transfer: number;
  readonly items: readonly unknown[];
  readonly total: number;
}

interface Deps {
  readonly calls: Calls;
  readonly clock: Clock;
  readonly random: Random;
  /** The other nodes that are up. */
  readonly peers: () => readonly string[];
}

type Offer = () => readonly unknown[] | undefined;

export class PeerLists {
  readonly #deps: Deps;
  readonly #offers = new Map<string, Offer>();
  readonly #transfers = new Map<number, { readonly list: readonly unknown[]; readonly untilMs: number }>();
  #lastTransfer = 0;

  constructor(deps: Deps) {
    this.#deps = deps;
    deps.calls.handle(pageCall, (request) => this.#page(request));
  }

  /** Offers the list until `signal` is aborted. The key must not reveal secrets. */
  offer(key: string, list: Offer, signal: AbortSignal): void {
    this.#offers.set(key, list);
    signal.addEventListener('abort', () => this.#offers.get(key) === list && this.#offers.delete(key));
  }

  /** Passes each peer's list to `take`, with growing pauses, while `isWanted`. Never rejects. */
  async fetch<T>(
    key: string,
    { isWanted, take }: { isWanted(): boolean; take(list: T[]): void },
    signal: AbortSignal,
  ): Promise<void> {
    const { clock, random, peers } = this.#deps;
    const goesOn = (): boolean => !signal.aborted && isWanted();
    // The source itself usually responds during the first pause.
    for (let round = 1; goesOn(); round++) {
      await pause(clock, backoffMs(backoff, round), signal);
      const nodes = goesOn() ? [...peers()] : [];
      while (nodes.length > 0 && goesOn()) {
        const [node = ''] = nodes.splice(random.below(nodes.length), 1);
        const list = await this.fetchFrom(node, key, goesOn).catch(() => undefined);
        if (list !== undefined && goesOn()) take(list as T[]);
      }
    }
  }

  /** Undefined if the node does not have the list. Rejects if it does not respond. */
  async fetchFrom(nodeId: string, key: string, goesOn: () => boolean): Promise<unknown[] | undefined> {
    const list: unknown[] = [];
    for (let transfer = 0; goesOn();) {
      const page = await this.#deps.calls.node(nodeId, pageCall, { key, transfer, offset: list.length });
      if (page === null) break;
      for (const item of page.items) list.push(item);
      if (list.length >= page.total) return list;
      transfer = page.transfer;
    }
    return undefined;
  }

  #page({ key, transfer, offset }: PageRequest): Page | null {
    const nowMs = this.#deps.clock.monotonicMs();
    for (const [id, { untilMs }] of this.#transfers) if (untilMs < nowMs) this.#transfers.delete(id);
    const list = transfer === 0 ? this.#offers.get(key)?.() : this.#transfers.get(transfer)?.list;
    if (list === undefined) return null;
    let end = offset;
    for (let length = 0; end < list.length && length < pageLength; end++)
      length += JSON.stringify(list[end]).length;
    const id = transfer || ++this.#lastTransfer;
    if (end < list.length) this.#transfers.set(id, { list, untilMs: nowMs + transferIdleMs });
    else this.#transfers.delete(id);
    return { transfer: id, items: list.slice(offset, end), total: list.length };
  }
}
