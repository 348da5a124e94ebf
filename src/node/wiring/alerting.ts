/** Wires rule evaluation, silences and notifications. */

import { AlertService, type QueryService, RuleManager, RuleSources } from '../../actors/index.ts';
import { capacityProblems, QuorumWatch, SilenceStore } from '../../alerting/index.ts';
import { createAlertmanagerMetrics } from '../../alertmanager/index.ts';
import type { ShardFence } from '../../cluster/index.ts';
import { createRuleMetrics, type PostedAlert } from '../../rules/index.ts';
import { AlertSender } from '../alertmanagers/alert_sender.ts';
import type { AlertmanagerEndpoints } from '../alertmanagers/alertmanager_endpoints.ts';
import type { ClusterContext } from './context.ts';

export interface AlertingServices {
  readonly rules: RuleManager;
  readonly alerts: AlertService;
  readonly silences: SilenceStore;
}

export function wireAlerting(
  context: ClusterContext,
  queries: QueryService,
  endpoints: AlertmanagerEndpoints,
): AlertingServices {
  const { cluster, system, link, flags, externalUrl, clock, random, log, registry } = context;
  const silences = new SilenceStore(cluster, clock, {
    countMax: flags.silencesMax,
    sizeBytesMax: flags.silenceSizeBytesMax,
    retentionMs: flags.dataRetentionMs,
  });
  const sender = new AlertSender(endpoints, { clock, log, registry });
  const quorum = new QuorumWatch(cluster, clock, flags.minorityAlertDelayMs);
  const rules = wireRules(context, queries, quorum, (posted, fence) => {
    // Rule evaluation does not wait for external Alertmanagers.
    void sender.send(posted);
    return alerts.post(posted, fence);
  });
  const alerts: AlertService = new AlertService({
    system,
    link,
    cluster,
    quorum,
    notify: context.notify,
    perAlertnameLimit: flags.alertsPerNameMax,
    retentionMs: flags.dataRetentionMs,
    onQuorumLoss: flags.clusterOnQuorumLoss,
    silences: () => silences.all(),
    clock,
    random,
    log,
    externalUrl,
    metrics: createAlertmanagerMetrics(registry),
    resendAlerts: () => rules.resendAlerts(),
  });
  cluster.problems.watch(() => [
    ...quorum.problems(),
    ...capacityProblems(cluster),
    ...alerts.silentLeader.problems(),
  ]);
  context.onStop(() => quorum.stop());
  context.onStop(() => alerts.stop());
  return { rules, alerts, silences };
}

function wireRules(
  context: ClusterContext,
  queries: QueryService,
  quorum: QuorumWatch,
  sendAlerts: (alerts: readonly PostedAlert[], fence?: ShardFence) => Promise<void>,
): RuleManager {
  const { system, link, workers, settings, clock, log, registry } = context;
  const sources = new RuleSources(queries, workers, settings.limits, log);
  return new RuleManager({
    system,
    link,
    log,
    replication: { cluster: context.cluster, quorum, clock, log },
    groups: {
      query: (expr, timeMs, signal, group) => sources.query(expr, timeMs, signal, group),
      queryBatch: sources.queryBatch,
      append: (batch) => sources.append(batch),
      readSeries: (matchers, fromMs, toMs) => sources.read(matchers, fromMs, toMs),
      sendAlerts,
      clock,
      log,
      metrics: createRuleMetrics(registry),
    },
  });
}
