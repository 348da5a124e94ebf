/**
 * Wires the Pushgateway. Any node can be the Raft leader, so one without the flags also responds to its peers. It loads
 * the module when the first message arrives.
 */
import { jsonMessages, type TargetAssigner } from '../../actors/index.ts';
import { CodedError, refusalReporter, repeat } from '../../lib/base/index.ts';
import { callThread } from '../../lib/calls/index.ts';
import { encodeWriteBatch, keptMs, type WriteBatch } from '../../lib/model/index.ts';
import { type ActorRef, type ReplyTo, settle } from '../../lib/runtime/index.ts';
import type { Change, Gateway, Outcome } from '../../services/pushgateway/index.ts';
import { ingestCall } from '../../storage/ingest/index.ts';
import type { PrometheusConfig } from '../config/config.ts';
import { largestOfOthers } from '../config/settings_agreement.ts';
import { isPushgatewayEnabled } from '../flags/pushgateway_flags.ts';
import type { ClusterContext } from './context.ts';

type Message =
  | {
      readonly type: 'submit';
      readonly change: Change;
      readonly term: number;
      readonly replyTo: ReplyTo<Outcome>;
    }
  | { readonly type: 'sample' };
type RefOf = (nodeId: string) => ActorRef<Message>;
type Config = () => PrometheusConfig | undefined;

const kind = 'pushgateway';
const tickMs = 1_000;
/** Keeps pushed series within the default lookback delta, however long the global scrape interval is. */
const intervalMsMax = 60_000;

export function wirePushgateway(
  context: ClusterContext,
  config: Config,
  targets: TargetAssigner,
): () => Promise<Gateway> {
  const { cluster, system, link, flags, clock, log } = context;
  const isEnabled = isPushgatewayEnabled(flags);
  let loading: Promise<Gateway> | undefined;
  const gateway = (): Promise<Gateway> => (loading ??= createGateway(context, config, targets, refOf));
  const sample = (): void => {
    gateway()
      .then(({ replica }) => replica.sample())
      .catch((error: unknown) => log.error({ err: error }, 'Failed to load the Pushgateway'));
  };
  const receive = (message: Message): void => {
    if (message.type === 'submit') {
      const outcome = gateway().then(({ committer }) => committer.submit(message.change, message.term));
      settle(outcome, message.replyTo);
    } else if (!isEnabled) sample();
  };
  link.registerCodec(kind, jsonMessages<Message>(['submit', 'sample']));
  const own = system.spawn<Message>({ kind, create: () => ({ receive }) }, kind);
  const refOf: RefOf = (nodeId) =>
    nodeId === cluster.nodeId ? own : link.remoteRef(nodeId, `/${kind}`, kind);
  if (!isEnabled) return gateway;

  const timer = repeat(clock, tickMs, () => {
    sample();
    // The node that writes the samples has no timer if it runs without the flags.
    const writer = cluster.shards.standIn() ?? cluster.raft.leader();
    if (writer !== undefined) refOf(writer).tell({ type: 'sample' });
  });
  context.onStop(() => timer.cancel());
  return gateway;
}

async function createGateway(
  context: ClusterContext,
  config: Config,
  targets: TargetAssigner,
  refOf: RefOf,
): Promise<Gateway> {
  const { cluster, flags, clock, log } = context;
  const { Gateway } = await import('../../services/pushgateway/index.ts');
  return new Gateway({
    cluster,
    clock,
    log,
    onRefusal: refusalReporter(context),
    limits: () => ({
      groups: flags.pushgatewayGroupsMax,
      series: flags.pushgatewaySeriesMax,
    }),
    bodyBytesMax: flags.pushgatewayBodyBytesMax,
    ttlMs: () => keptMs(flags.pushgatewayTtlMs, largestOfOthers(cluster, 'pushTtlMs')),
    intervalMs: () => Math.min(intervalMsMax, config()?.global.scrapeIntervalMs ?? intervalMsMax),
    scrapeConfigs: () => config()?.scrapeConfigs ?? [],
    hasTarget: (job, labelsHash) => targets.hasTarget(job, labelsHash),
    append: (batch) => append(context, batch),
    markLeftovers: async (change) => {
      await context.workers.next().tellWhenRoom({ type: 'markPushed', change });
    },
    submitTo: (nodeId, change, term, deadlineMs) =>
      refOf(nodeId).ask<Outcome>((replyTo) => ({ type: 'submit', change, term, replyTo }), deadlineMs),
  });
}

async function append({ workers, log }: ClusterContext, samples: WriteBatch): Promise<void> {
  const outcome = await callThread(workers.next(), ingestCall, encodeWriteBatch(samples));
  const { unavailable, unavailableReason = '', firstError } = outcome;
  // As in a scrape, a staleness marker gives way silently to a newer sample.
  if (firstError !== undefined && !samples.values.every(Number.isNaN))
    log.warn({ reason: firstError }, 'Some pushed samples were rejected by storage');
  if (unavailable > 0)
    throw new CodedError('unavailable', `${unavailable} samples were not stored: ${unavailableReason}`);
}
