/** Wires `--take-over`. */
import { join } from 'node:path';
import { targetsCall } from '../../actors/index.ts';
import { CodedError, unlimitedMemory } from '../../lib/base/index.ts';
import { type ControlCall, controlCall } from '../../lib/calls/index.ts';
import type { Capacity } from '../../services/capacity/index.ts';
import type { AlertmanagerEndpoints } from '../../services/external_alertmanagers/index.ts';
import type { GapKeeper } from '../../services/gaps/index.ts';
import {
  type ImportDeps,
  ImportMemory,
  ImportThread,
  InheritedDirectory,
  prometheusModifiedMs,
  type Servers,
  StateStore,
  Takeover,
} from '../../services/takeover/index.ts';
import type { ConfigApplier } from '../config/config_applier.ts';
import { hasDefaultRetention, storageSettings } from '../storage/storage_settings.ts';
import { version } from '../version.ts';
import type { ClusterContext } from './context.ts';

/** What only a real node with the flag has. */
export interface TakeoverAccess {
  readonly servers: Servers;
  readonly hasStores: boolean;
  /** The backend of the bulk transfer route. */
  readonly transfer: (request: Uint8Array) => Promise<Uint8Array>;
}

interface Parts {
  readonly applier: ConfigApplier;
  readonly capacity: Capacity;
  readonly gaps: GapKeeper;
  readonly endpoints: AlertmanagerEndpoints;
}

const transferWaitMsMax = 30_000;
const postDeadlineMs = 3_000;

const alertmanagerCall: ControlCall<void, { node: string; isReached: boolean }> = controlCall(
  'takeoverAlertmanager',
  { deadlineMs: 2 * postDeadlineMs },
);

/** Every node sends the alerts of its own rule groups, so each must reach an Alertmanager that has receivers. */
async function reachesAlertmanager(
  { flags, cluster }: ClusterContext,
  endpoints: AlertmanagerEndpoints,
): Promise<boolean> {
  if (flags.alertmanagerConfigFile !== '' || cluster.members.get(cluster.nodeId)?.meta.role !== 'node')
    return true;
  // Prometheus' usual localhost:9093 is the node's own port.
  const ownPort = flags.alertmanagerListenAddress.split(':').at(-1);
  const isOwn = ({ hostname, port }: URL): boolean =>
    port === ownPort && /^(localhost|127\..*|\[::1\])$/.test(hostname);
  const urls = endpoints.receivers().flatMap(({ url }) => (isOwn(new URL(url)) ? [] : url));
  const signal = AbortSignal.timeout(postDeadlineMs);
  return (
    await Promise.all(urls.map((url) => endpoints.outside.reachesUrl(url, signal).catch(() => false)))
  ).includes(true);
}

function ownConfig(
  { config }: ConfigApplier,
  flags: ClusterContext['flags'],
): ReturnType<ImportDeps['config']> {
  if (config === undefined || config.isPartial === true) return undefined;
  const { storage, global } = config.prometheus;
  const { retentionMs, retentionBytes } = storageSettings(storage, flags);
  const defaults = {
    intervalDefaultMs: global.evaluationIntervalMs,
    queryOffsetDefaultMs: global.ruleQueryOffsetMs,
  };
  const isDefaultRetention = hasDefaultRetention(storage, flags);
  return { groups: config.ruleGroups, ...defaults, retentionMs, retentionBytes, isDefaultRetention };
}

export function wireTakeover(
  context: ClusterContext,
  { servers, transfer, hasStores }: TakeoverAccess,
  { applier, capacity, gaps, endpoints }: Parts,
): Takeover {
  const { cluster, calls, entrances, flags, settings, clock, log } = context;
  const temporaryDirectory = join(settings.dataPath, 'takeover');
  const memory = new ImportMemory(context.memory ?? unlimitedMemory, clock);
  const admitted = (request: Uint8Array): Promise<Uint8Array> =>
    entrances.transfers.pass({ source: 'takeover', cost: request.length }, transferWaitMsMax, undefined, () =>
      transfer(request),
    );
  const alive = (): string[] =>
    cluster.members.all().flatMap(({ state, meta }) => (state === 'alive' ? meta.id : []));
  calls.handle(alertmanagerCall, async () => ({
    node: cluster.nodeId,
    isReached: await reachesAlertmanager(context, endpoints),
  }));
  const deps: ImportDeps = {
    cluster,
    gaps,
    clock,
    log,
    store: new StateStore(cluster.raft),
    isShadow: flags.isShadow,
    newThread: (use) =>
      new ImportThread({ ...use, server: servers.settings, version, temporaryDirectory }, admitted, memory),
    config: () => ownConfig(applier, flags),
    targets: async () => {
      const { results, warnings } = await calls.all(targetsCall, { isBrief: true }, { nodes: alive() });
      if (warnings.length > 0) throw new CodedError('unavailable', warnings.join('; '));
      return results;
    },
    withoutAlertmanager: async () => {
      const { results } = await calls.all(alertmanagerCall, undefined, { nodes: alive() });
      return results.flatMap(({ node, isReached }) => (isReached ? [] : node));
    },
    capacity: () => capacity.view({ add: 0, without: [] }),
  };
  const modifiedMs = prometheusModifiedMs(flags.storagePath);
  const takeover = new Takeover({
    ...deps,
    urls: [...new Set(flags.takeOverUrls)],
    probe: servers.probe,
    pagingSinceMs: servers.pagingSinceMs,
    hasStores,
    inherited:
      modifiedMs === undefined ? undefined : new InheritedDirectory(flags.storagePath, modifiedMs, deps),
    onChange: () => applier.followTakeover(takeover),
  });
  applier.followTakeover(takeover);
  context.onStop(() => takeover.stop());
  return takeover;
}
