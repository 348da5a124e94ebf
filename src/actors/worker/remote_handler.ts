/** A worker's handler for remote write, OTLP and remote read requests. */

import { createRemoteWriteMetrics } from '../../formats/remote/index.ts';
import { freeBuffer, noteStreamed, type Registry } from '../../lib/base/index.ts';
import { type LocalCall, localCall } from '../../lib/calls/index.ts';
import { type ReadDeps, type ReadParts, RemoteReads } from '../../query/serving/index.ts';
import { RemoteWrites, type RemoteWritesDeps } from '../../storage/ingest/index.ts';
import type {
  FederateOutcome,
  FederateSpec,
  OtlpRequest,
  RemoteReadPart,
  RemoteReadSpec,
  RemoteReadStart,
  RemoteWriteOutcome,
  RemoteWriteRequest,
} from '../../storage/shards/index.ts';

const [writing, reading] = [{ deadlineMs: 20_000 }, { deadlineMs: 70_000 }];
export const writeCall: LocalCall<RemoteWriteRequest, RemoteWriteOutcome> = localCall('remoteWrite', writing);
export const otlpCall: LocalCall<OtlpRequest, RemoteWriteOutcome> = localCall('otlp', writing);
/** See `RemoteWrites.entryMs`. */
export const entryTimeCall: LocalCall<void, number> = localCall('entryTime');
export const federateCall: LocalCall<FederateSpec, FederateOutcome> = localCall('federate', reading);
export const readCall: LocalCall<RemoteReadSpec & { id: number }, RemoteReadStart> = localCall(
  'remoteRead',
  reading,
);
/** These two take the `id` of the read. */
export const readNextCall: LocalCall<number, RemoteReadPart> = localCall('remoteReadNext', reading);
export const readEndCall: LocalCall<number, void> = localCall('remoteReadEnd', reading);

type Deps = ReadDeps &
  Pick<ReadParts, 'calls' | 'whenServing'> &
  Omit<RemoteWritesDeps, 'metrics'> & { readonly registry: Registry };

export function handleRemoteCalls(deps: Deps): void {
  const { calls, whenServing } = deps;
  const metrics = createRemoteWriteMetrics(deps.registry);
  const writes = new RemoteWrites({ ...deps, metrics });
  const reads = new RemoteReads(deps);
  calls.handle(writeCall, (request) => writes.write(request).finally(() => freeBody(request.body)));
  calls.handle(otlpCall, (request) => writes.writeOtlp(request));
  calls.handle(entryTimeCall, () => writes.entryMs);
  calls.handle(federateCall, (spec, { signal }) => whenServing(() => reads.federate(spec, signal)), bodyOf);
  const start = async (spec: RemoteReadSpec & { id: number }, signal: AbortSignal) => {
    signal.throwIfAborted();
    return reads.start(spec.id, spec);
  };
  calls.handle(readCall, (spec, { signal }) => whenServing(() => start(spec, signal)), bodyOf);
  calls.handle(
    readNextCall,
    (id) => reads.next(id),
    ({ bytes }) => bufferOf(bytes),
  );
  calls.handle(readEndCall, (id) => reads.end(id));
}

/** A write leaves about three times its body in other buffers, so this frees them at 24 MB, well before a full collection would. */
const collectedShare = 1 / 4;

/** A body has often waited long enough to need a full collection. */
function freeBody(body: Uint8Array): void {
  noteStreamed(body.length * collectedShare);
  if (body.length === body.buffer.byteLength) freeBuffer(body);
}

const bufferOf = ({ buffer }: Uint8Array): ArrayBuffer[] =>
  buffer instanceof ArrayBuffer && buffer.byteLength > 0 ? [buffer] : [];
const bodyOf = (result: RemoteReadStart | FederateOutcome) => ('body' in result ? bufferOf(result.body) : []);
