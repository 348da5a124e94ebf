/** Release 0.2.0 has no channel. A pipe to such a node ends in the control thread, which makes Store and Execute calls. */
import { create } from '@bufbuild/protobuf';
import {
  ExecuteRequestSchema,
  WriteRequestSchema,
} from '../../../../proto/gen/torchring/v1/compat/store_execute_pb.ts';
import { type ChannelRequest, requestKinds } from '../channel/messages.ts';
import type { Pipe } from '../channel/pipe.ts';
import { ChannelServer, type RequestContext } from '../channel/server.ts';
import { decodeShardBatch, encodeOutcome } from '../channel/write_codec.ts';
import { ExecuteCalls } from './execute_calls.ts';
import { memoryPipes } from './memory_pipes.ts';
import { pieceBytes, Responses } from './response_chunks.ts';
import { SilenceWatch, signOfLifeMs } from './signs_of_life.ts';
import { StoreCalls, type StoreCallsDeps } from './store_calls.ts';
import { WriteLink } from './write_link.ts';

class LegacyClient {
  readonly #deps: StoreCallsDeps;
  readonly #store: StoreCalls;
  readonly #execute: ExecuteCalls;
  readonly #writes: WriteLink;

  constructor(depsOf: (method: 'store' | 'execute') => StoreCallsDeps) {
    this.#deps = depsOf('store');
    this.#store = new StoreCalls(this.#deps);
    this.#execute = new ExecuteCalls(depsOf('execute'));
    this.#writes = new WriteLink(
      async (writes, deadlineMs) => (await this.#store.send({ writes }, deadlineMs)).results,
    );
  }

  async serve(request: ChannelRequest, context: RequestContext): Promise<readonly Uint8Array[]> {
    const { kind, shards, payload, deadlineMs, isProvisional } = request;
    switch (kind) {
      case requestKinds.append:
        return [await this.#append(request)];
      case requestKinds.replicate:
      case requestKinds.noteUnlisted: {
        const isAlone = isProvisional === true || kind === requestKinds.noteUnlisted;
        const copies = { shards: [...shards], frames: payload, isAlone };
        return (await this.#store.send({ copies }, deadlineMs)).statuses;
      }
      case requestKinds.ping:
        // Execute has heartbeats of its own.
        return [];
      default:
        return this.#executeUnlessSilent(request, context.signal);
    }
  }

  close(): void {
    this.#store.end();
    this.#execute.end();
  }

  async #append({ payload, deadlineMs, hasQuorum = false }: ChannelRequest): Promise<Uint8Array> {
    const { epoch, placedSince, ...write } = decodeShardBatch(payload);
    const numbers = { epoch: BigInt(epoch), placedSince: BigInt(placedSince) };
    const request = create(WriteRequestSchema, { ...write, ...numbers, hasQuorum });
    return encodeOutcome(await this.#writes.send(request, deadlineMs));
  }

  async #executeUnlessSilent(request: ChannelRequest, signal: AbortSignal): Promise<Uint8Array[]> {
    const { kind, shards, payload, deadlineMs, traceparent = '', isReplaceable } = request;
    const silence = isReplaceable ? new SilenceWatch(this.#deps.clock, signal) : undefined;
    const message = create(ExecuteRequestSchema, {
      ...{ kind, shards: [...shards], payload, traceparent, pieceBytes },
      signOfLifeMs: isReplaceable ? signOfLifeMs : 0,
    });
    const responses = new Responses();
    const take: Responses['take'] = (chunk) => {
      silence?.heard();
      responses.take(chunk);
    };
    try {
      await this.#execute.run(message, take, deadlineMs, silence?.signal ?? signal);
    } catch (error) {
      throw silence?.signal.aborted === true ? silence.signal.reason : error;
    } finally {
      silence?.stop();
    }
    return responses.whole();
  }
}

export function legacyPipe(depsOf: (method: 'store' | 'execute') => StoreCallsDeps): Pipe {
  const [near, far] = memoryPipes();
  const client = new LegacyClient(depsOf);
  new ChannelServer(far, client.serve.bind(client), depsOf('store').clock, () => client.close());
  return near;
}
