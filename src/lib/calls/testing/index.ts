/** Nodes and workers that call each other without actors or sockets. */
import { type Clock, CodedError, systemClock } from '../../base/index.ts';
import type { LocalCall } from '../call.ts';
import { Calls } from '../calls.ts';
import { CallHandlers, type CallMessage, type Thread } from '../handlers.ts';
import { fromJson, toJson } from '../results.ts';

export function threadOf(handlers: CallHandlers): Thread {
  return {
    ask: (make) => new Promise((ok, fail) => handlers.receive(make({ ok, fail }))),
    tell(message) {
      handlers.receive(message);
      return 'queued';
    },
  };
}

export class CallNetwork {
  readonly #nodes = new Map<string, Calls>();
  readonly #clock: Clock;

  constructor(clock: Clock = systemClock) {
    this.#clock = clock;
  }

  /** A node with one worker. */
  add(nodeId: string): { calls: Calls; worker: CallHandlers } {
    const worker = new CallHandlers(this.#clock);
    const calls = new Calls({
      nodeId,
      liveNodes: () => [...this.#nodes.keys()],
      send: (id, sent, _, signal = new AbortController().signal) =>
        this.#nodes.get(id)?.serve(fromJson(toJson(sent)), signal) ??
        Promise.reject(new CodedError('unavailable', 'refused')),
      workers: { running: [threadOf(worker)], isComplete: true },
      clock: this.#clock,
    });
    this.#nodes.set(nodeId, calls);
    return { calls, worker };
  }
}

export type Received<Request> = Extract<CallMessage, { type: 'call' }> & { readonly request: Request };

export function isCall<Request, Result>(
  call: LocalCall<Request, Result>,
  message: object | undefined,
): message is Received<Request> {
  return message !== undefined && 'name' in message && message.name === call.name;
}
