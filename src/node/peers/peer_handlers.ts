/** The channel on the cluster port: streams for workers are relayed, and the control thread serves the others. */
import { type LocalWorkers, type Reports, reportPrefix } from '../../actors/index.ts';
import type { ClusterNode, UpperHandlers } from '../../cluster/index.ts';
import { type Clock, CodedError } from '../../lib/base/index.ts';
import { type Calls, fromJson } from '../../lib/calls/index.ts';
import { type ChannelRequest, ChannelServer, requestKinds, splice } from '../../lib/rpc/index.ts';
import { transferKind } from '../../storage/transfer/index.ts';
import { type Admin, adminKind } from '../backends/admin.ts';
import { deletionKind, type SeriesDeletion } from '../backends/series_deletion.ts';

interface Parts {
  readonly cluster: Pick<ClusterNode, 'noteShared'>;
  readonly workers: Pick<LocalWorkers, 'pipeTo'>;
  readonly reports: Pick<Reports, 'local'>;
  readonly admin: Pick<Admin, 'local' | 'transfer'>;
  readonly seriesDeletion: Pick<SeriesDeletion, 'serve'>;
  readonly calls: Calls;
  readonly clock: Clock;
}

async function serve(
  { kind, payload }: ChannelRequest,
  { cluster, reports, admin, seriesDeletion, calls }: Parts,
  signal: AbortSignal,
): Promise<Uint8Array[]> {
  if (kind === requestKinds.call) return calls.serve(fromJson(payload), signal);
  if (kind.startsWith(reportPrefix)) return reports.local(kind.slice(reportPrefix.length), payload);
  if (kind === transferKind) return [await admin.transfer(payload)];
  if (kind === deletionKind) return [await seriesDeletion.serve(payload)];
  if (kind === adminKind) await admin.local(payload);
  else if (kind === requestKinds.noteUnlisted) await cluster.noteShared();
  else if (kind !== requestKinds.ping)
    throw new CodedError('bad_request', `unknown request kind ${JSON.stringify(kind)}`);
  return [];
}

export function peerHandlers(parts: Parts): Required<Pick<UpperHandlers, 'channel'>> {
  return {
    channel(pipe, { shard }) {
      if (shard === undefined)
        new ChannelServer(pipe, (request, { signal }) => serve(request, parts, signal), parts.clock);
      else splice(pipe, parts.workers.pipeTo(shard));
    },
  };
}
