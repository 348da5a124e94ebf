/** Sends the parts of a write that go to one worker as one request. Each part has its own outcome. */
import {
  type ChannelClient,
  type ChannelRequest,
  decodeAppendResults,
  requestKinds,
  type ShardBatch,
  ShardBatchesWriter,
} from '../../lib/rpc/index.ts';
import type { AppendOutcome } from '../tsdb/index.ts';

/** A request of this size takes no further parts. */
const requestBytesMax = 1 << 20;

/** The sender's view when it chose the shards. */
export type RequestTerms = Pick<
  ChannelRequest,
  'deadlineMs' | 'hasQuorum' | 'isProvisional' | 'splits' | 'lastDeletion'
>;

type Client = Pick<ChannelClient, 'request'>;

interface OpenRequest {
  readonly terms: RequestTerms;
  readonly batches: ShardBatchesWriter;
  readonly outcomes: PromiseWithResolvers<AppendOutcome>[];
}

export class AppendRequests {
  readonly #open = new Map<Client, OpenRequest>();

  /** The batch is copied before this returns. Parts that are added in one synchronous step share a request. */
  add(client: Client, write: ShardBatch, terms: RequestTerms): Promise<AppendOutcome> {
    let request = this.#open.get(client);
    if (request === undefined || request.batches.length >= requestBytesMax || !isSame(request.terms, terms)) {
      const opened = { terms, batches: new ShardBatchesWriter(), outcomes: [] };
      queueMicrotask(() => void this.#send(client, opened));
      this.#open.set(client, opened);
      request = opened;
    }
    const outcome = Promise.withResolvers<AppendOutcome>();
    request.batches.add(write);
    request.outcomes.push(outcome);
    return outcome.promise;
  }

  async #send(client: Client, request: OpenRequest): Promise<void> {
    if (this.#open.get(client) === request) this.#open.delete(client);
    const { batches, outcomes } = request;
    const {
      deadlineMs,
      hasQuorum = false,
      isProvisional = false,
      splits = 0,
      lastDeletion = 0,
    } = request.terms;
    try {
      const responses = await client.request({
        kind: requestKinds.appends,
        shards: batches.shards,
        payload: batches.finish(),
        deadlineMs,
        isUrgent: true,
        hasQuorum,
        isProvisional,
        splits,
        lastDeletion,
      });
      decodeAppendResults(responses, outcomes.length).forEach((result, part) => {
        if (result instanceof Error) outcomes[part]?.reject(result);
        else outcomes[part]?.resolve(result);
      });
    } catch (error) {
      for (const { reject } of outcomes) reject(error);
    }
  }
}

const isSame = (a: RequestTerms, b: RequestTerms): boolean =>
  a.hasQuorum === b.hasQuorum &&
  a.isProvisional === b.isProvisional &&
  a.splits === b.splits &&
  a.lastDeletion === b.lastDeletion;
