/** Where a worker takes the transfer requests for its shards. A few run at a time, which bounds their memory. */
import { type Clock, CodedError, Gate, Pace } from '../../lib/base/index.ts';
import { type CallHandlers, type LocalCall, localCall } from '../../lib/calls/index.ts';
import {
  decodeMessage,
  encodeMessage,
  requestDeadlineMs,
  type ShardRequest,
  unavailable,
} from './protocol.ts';
import { type ReadDeps, ShardReads } from './shard_reads.ts';
import { ShardWrites, type WriteDeps } from './shard_writes.ts';

const runningMax = 4;
const waitingMax = 16;

class WorkerTransfers {
  readonly #clock: Clock;
  readonly #reads: ShardReads;
  readonly #writes: ShardWrites;
  readonly #gate = new Gate({
    max: runningMax,
    waitingMax,
    whenFull: () => unavailable('too many transfers are running'),
  });

  constructor(deps: ReadDeps & WriteDeps & { readonly clock: Clock }) {
    this.#clock = deps.clock;
    this.#reads = new ShardReads(deps);
    this.#writes = new ShardWrites(deps);
  }

  /** `payload` has passed `decodeRequest`. Rejects with CodedError. */
  async respond(payload: Uint8Array): Promise<Uint8Array<ArrayBuffer>> {
    const { header, body } = decodeMessage<ShardRequest>(payload);
    const clock = this.#clock;
    const abort = new AbortController();
    const late = (): void => abort.abort(new CodedError('timeout', 'the transfer request took too long'));
    const timer = clock.after(requestDeadlineMs, late);
    try {
      await this.#gate.enter(abort.signal);
      const pace = new Pace(clock, abort.signal);
      const pausing = { clock, breathe: () => (pace.due ? pace.pause() : Promise.resolve()) };
      const response =
        header.type === 'write'
          ? this.#writes.write(header, body, pausing).then((counts) => encodeMessage(counts))
          : this.#reads.respond(header, pausing);
      return await response.finally(() => this.#gate.leave());
    } finally {
      timer.cancel();
    }
  }
}

/** A bulk transfer request for one of the worker's shards. */
export const transferCall: LocalCall<Uint8Array, Uint8Array<ArrayBuffer>> = localCall('transfer');

export function handleTransferCall(
  parts: ConstructorParameters<typeof WorkerTransfers>[0] & { calls: CallHandlers },
): void {
  const transfers = new WorkerTransfers(parts);
  parts.calls.handle(
    transferCall,
    (payload) => transfers.respond(payload),
    ({ buffer }) => [buffer],
  );
}
