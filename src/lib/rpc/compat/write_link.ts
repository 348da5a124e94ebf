/** Sends the writes of one event-loop turn as one Store request, which costs more than the samples in it. */

import type {
  WriteRequest,
  WriteResponse,
} from '../../../../proto/gen/torchring/v1/compat/store_execute_pb.ts';
import { CodedError } from '../../base/index.ts';

/** Of one call; a larger batch goes alone. */
const callBytesMax = 8 << 20;

interface Waiting {
  readonly request: WriteRequest;
  readonly deadlineMs: number;
  readonly resolve: (response: WriteResponse) => void;
  readonly reject: (error: unknown) => void;
}

/** The results are in the order of the writes. */
type Call = (writes: WriteRequest[], deadlineMs: number) => Promise<readonly WriteResponse[]>;

export class WriteLink {
  readonly #call: Call;
  #waiting: Waiting[] = [];

  constructor(call: Call) {
    this.#call = call;
  }

  /** Rejects with the node's error for this write, or with that of the call. */
  send(request: WriteRequest, deadlineMs: number): Promise<WriteResponse> {
    return new Promise((resolve, reject) => {
      this.#waiting.push({ request, deadlineMs, resolve, reject });
      if (this.#waiting.length === 1) setImmediate(() => this.#flush());
    });
  }

  #flush(): void {
    let together: Waiting[] = [];
    let bytes = 0;
    for (const one of this.#waiting) {
      if (together.length > 0 && bytes + one.request.batch.length > callBytesMax) {
        void this.#sendAll(together);
        [together, bytes] = [[], 0];
      }
      together.push(one);
      bytes += one.request.batch.length;
    }
    this.#waiting = [];
    void this.#sendAll(together);
  }

  async #sendAll(together: readonly Waiting[]): Promise<void> {
    try {
      const writes = together.map(({ request }) => request);
      const results = await this.#call(writes, Math.max(...together.map(({ deadlineMs }) => deadlineMs)));
      for (const [i, { resolve, reject }] of together.entries()) {
        const result = results[i];
        if (result === undefined)
          reject(new CodedError('CLUSTER_CALL_FAILED', 'there is no result for a write'));
        else if (result.errorCode === '') resolve(result);
        else reject(new CodedError(result.errorCode, result.error));
      }
    } catch (error) {
      for (const { reject } of together) reject(error);
    }
  }
}
