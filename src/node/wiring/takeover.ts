/** Wires `--take-over`. */
import { join } from 'node:path';
import { targetsCall } from '../../actors/index.ts';
import { CodedError } from '../../lib/base/index.ts';
import type { Capacity } from '../../services/capacity/index.ts';
import type { GapKeeper } from '../../services/gaps/index.ts';
import {
  type ImportDeps,
  ImportThread,
  InheritedDirectory,
  prometheusModifiedMs,
  type Servers,
  StateStore,
  Takeover,
} from '../../services/takeover/index.ts';
import type { ConfigApplier } from '../config/config_applier.ts';
import { storageSettings } from '../storage/storage_settings.ts';
import { version } from '../version.ts';
import type { ClusterContext } from './context.ts';

/** What only a real node with the flag has. */
export interface TakeoverAccess {
  readonly servers: Servers;
  /** The backend of the bulk transfer route. */
  readonly transfer: (request: Uint8Array) => Promise<Uint8Array>;
}

interface Parts {
  readonly applier: ConfigApplier;
  readonly capacity: Capacity;
  readonly gaps: GapKeeper;
}

const transferWaitMsMax = 30_000;

export function wireTakeover(
  context: ClusterContext,
  { servers, transfer }: TakeoverAccess,
  { applier, capacity, gaps }: Parts,
): Takeover {
  const { cluster, calls, entrances, flags, settings, clock, log } = context;
  const temporaryDirectory = join(settings.dataPath, 'takeover');
  const admitted = (request: Uint8Array): Promise<Uint8Array> =>
    entrances.transfers.pass({ source: 'takeover', cost: request.length }, transferWaitMsMax, undefined, () =>
      transfer(request),
    );
  const deps: ImportDeps = {
    cluster,
    gaps,
    clock,
    log,
    store: new StateStore(cluster.raft),
    isShadow: flags.isShadow,
    newThread: (use) =>
      new ImportThread({ ...use, server: servers.settings, version, temporaryDirectory }, admitted),
    config: () => {
      if (applier.config === undefined || applier.config.isPartial === true) return undefined;
      const { ruleGroups: groups, prometheus } = applier.config;
      const { retentionMs, retentionBytes } = storageSettings(prometheus.storage, flags);
      const { evaluationIntervalMs: intervalDefaultMs, ruleQueryOffsetMs: queryOffsetDefaultMs } =
        prometheus.global;
      return { groups, intervalDefaultMs, queryOffsetDefaultMs, retentionMs, retentionBytes };
    },
    targets: async () => {
      const nodes = cluster.members.all().flatMap(({ state, meta }) => (state === 'alive' ? meta.id : []));
      const { results, warnings } = await calls.all(targetsCall, { isBrief: true }, { nodes });
      if (warnings.length > 0) throw new CodedError('unavailable', warnings.join('; '));
      return results;
    },
    capacity: () => capacity.view({ add: 0, without: [] }),
  };
  const modifiedMs = prometheusModifiedMs(flags.storagePath);
  const takeover = new Takeover({
    ...deps,
    urls: [...new Set(flags.takeOverUrls)],
    probe: servers.probe,
    inherited:
      modifiedMs === undefined ? undefined : new InheritedDirectory(flags.storagePath, modifiedMs, deps),
    onChange: () => applier.followTakeover(takeover),
  });
  applier.followTakeover(takeover);
  context.onStop(() => takeover.stop());
  return takeover;
}
