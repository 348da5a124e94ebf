/** Wires rule evaluation, silences and notifications. */

import {
  AlertService,
  PeerAttempts,
  RuleCatalog,
  RuleEditor,
  RuleManager,
  ruleSupportName,
  ruleSupportProps,
} from '../../actors/index.ts';
import {
  confinedConsumerPrefix,
  createAlertmanagerMetrics,
  registerStateMetrics,
  teamHosts,
} from '../../alerts/alertmanager/index.ts';
import type { PostedAlert } from '../../alerts/rules/index.ts';
import { capacityProblems, QuorumWatch, ruleGroupKind, SilenceStore } from '../../alerts/state/index.ts';
import type { ShardFence } from '../../cluster/index.ts';
import { refusalReporter } from '../../lib/base/index.ts';
import {
  type AlertmanagerEndpoints,
  AlertSender,
  UnsentAlerts,
} from '../../services/external_alertmanagers/index.ts';
import { policyInForce } from '../../services/limits/index.ts';
import { DocumentStore, Inventory, Owners } from '../../storage/documents/index.ts';
import type { PresentTable } from '../../storage/shards/index.ts';
import { ruleFileChecks } from '../config/config_files.ts';
import { largestOfOthers } from '../config/settings_agreement.ts';
import type { ClusterContext } from './context.ts';
import { type TeamServices, wireTeams } from './teams.ts';

/** Sends alerts to the built-in Alertmanager and the external ones. */
type SendAlerts = (
  alerts: readonly PostedAlert[],
  fence?: ShardFence,
  consumer?: string,
) => Promise<number | undefined>;

export interface AlertingServices extends TeamServices {
  readonly sendAlerts: SendAlerts;
  readonly rules: RuleManager;
  readonly owners: Owners;
  readonly inventory: Inventory;
  readonly ruleCatalog: RuleCatalog;
  readonly ruleEditor: RuleEditor;
  readonly alerts: AlertService;
  readonly quorum: QuorumWatch;
  readonly silences: SilenceStore;
  /** Undefined without `--shadow`. */
  readonly unsent: UnsentAlerts | undefined;
}

export function wireAlerting(
  context: ClusterContext,
  table: PresentTable,
  endpoints: AlertmanagerEndpoints,
): AlertingServices {
  const { cluster, system, link, flags, externalUrl, clock, random, log, registry } = context;
  const onRefusal = refusalReporter(context);
  const limits = {
    countMax: flags.silencesMax,
    sizeBytesMax: flags.silenceSizeBytesMax,
    retentionMs: flags.dataRetentionMs,
  };
  const agreedLimit = (): number =>
    flags.alertsPerNameMax && Math.max(flags.alertsPerNameMax, largestOfOthers(cluster, 'alertsPerName'));
  let alertsPerName = agreedLimit();
  const followLimit = (): void => {
    alertsPerName = agreedLimit();
  };
  context.onStop(
    cluster.events.subscribe({
      onEntries: (space) => (space === 'feature' ? followLimit() : undefined),
      onTable: followLimit,
    }),
  );
  const silences = new SilenceStore(cluster.raft, clock, limits, onRefusal);
  const unsent = flags.isShadow ? new UnsentAlerts(clock) : undefined;
  const sender = new AlertSender(endpoints, { clock, log, registry, unsent });
  context.onStop(() => sender.stop());
  const owners = new Owners(() => policyInForce(cluster.raft)?.policy.tenants?.label);
  const inventory = new Inventory(owners);
  const teams = wireTeams(context, owners, inventory, (config) => alerts.configure(config));
  const quorum = new QuorumWatch(cluster, clock, flags.minorityAlertDelayMs);
  const sendAlerts: SendAlerts = (posted, fence, consumer) => {
    // Rule evaluation does not wait for external Alertmanagers.
    sender.send(posted);
    return alerts.post(posted, fence, consumer && confinedConsumerPrefix + consumer);
  };
  const rules = wireRules(context, table, quorum, sendAlerts);
  const alerts: AlertService = new AlertService({
    system,
    link,
    cluster,
    quorum,
    notify: context.notify,
    peers: new PeerAttempts(context),
    teamHosts: teamHosts(flags.teamsAllowedHosts),
    isShadow: flags.isShadow,
    onRefusal,
    // The replicated state and the notifications hold further copies.
    alertBytesMax: context.memory && Math.floor(context.memory.capBytes / 16),
    perAlertnameLimit: () => alertsPerName,
    retentionMs: flags.dataRetentionMs,
    onQuorumLoss: flags.clusterOnQuorumLoss,
    silences,
    clock,
    random,
    log,
    externalUrl,
    metrics: createAlertmanagerMetrics(registry),
    resendAlerts: () => rules.resendAlerts(),
  });
  registerStateMetrics(registry, { alerts: () => alerts.counts(), silences: async () => silences.counts() });
  cluster.problems.watch(() => [
    ...quorum.problems(),
    ...capacityProblems(cluster.raft),
    ...alerts.silentLeader.problems(),
    ...alerts.problems(),
    ...sender.problems(),
  ]);
  context.onStop(() => quorum.stop());
  context.onStop(({ inFlightMs }) => alerts.stop(inFlightMs));
  return {
    rules,
    alerts,
    quorum,
    sendAlerts,
    silences,
    unsent,
    ...teams,
    ...wireCatalog(context, rules, owners, inventory),
  };
}

/** Every node runs the stored groups, whether or not it serves the rules API. */
function wireCatalog(
  context: ClusterContext,
  manager: RuleManager,
  owners: Owners,
  inventory: Inventory,
): Pick<AlertingServices, 'owners' | 'inventory' | 'ruleCatalog' | 'ruleEditor'> {
  const { cluster, clock, flags } = context;
  const store = inventory.add(new DocumentStore(ruleGroupKind, cluster));
  const checks = ruleFileChecks(flags.enableFeatures);
  const ruleCatalog = new RuleCatalog({ store, manager, owners, checks, clock });
  const onEntries = (space: string): void => {
    if (space === 'ruleGroup' || space === 'policy') ruleCatalog.refresh();
  };
  context.onStop(() => ruleCatalog.stop());
  // While a provisional table is in force, the groups are read from the Raft log.
  context.onStop(cluster.events.subscribe({ onEntries, onTable: () => ruleCatalog.publish() }));
  // Only the owner of shard 0 reports these. The leader would not do, because it may be a witness without the
  // access file.
  cluster.problems.watch(() =>
    cluster.shards.table()?.shards[0]?.owner === cluster.nodeId ? ruleCatalog.problems() : [],
  );
  return {
    owners,
    inventory,
    ruleCatalog,
    ruleEditor: new RuleEditor(store, ruleCatalog, owners, checks),
  };
}

function wireRules(
  context: ClusterContext,
  table: PresentTable,
  quorum: QuorumWatch,
  sendAlerts: SendAlerts,
): RuleManager {
  const { cluster, calls, system, queryLog } = context;
  const logQuery = queryLog.write.bind(queryLog);
  system.spawn(ruleSupportProps({ cluster, table, sendAlerts, calls, logQuery }), ruleSupportName);
  const rules = new RuleManager({ ...context, quorum });
  const follow = (): void => rules.followCluster();
  quorum.onChange(follow);
  context.onStop(cluster.events.subscribe({ onMembers: follow, onLeader: follow, onFrozen: follow }));
  context.onStop(() => rules.stop());
  return rules;
}
