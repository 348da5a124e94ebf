/** The alerts about the cluster itself. conditions.ts says when each of them fires. */

const troubleshoot = (place: string): string => `docs/troubleshoot/${place}`;
const critical = (forMinutes: number, runbook: string) => ({ severity: 'critical', forMinutes, runbook });
const warning = (forMinutes: number, runbook: string) => ({ severity: 'warning', forMinutes, runbook });

export interface Definition {
  readonly severity: string;
  readonly forMinutes: number;
  readonly runbook: string;
}

export type BuiltinAlertName = `Torchring${
  | 'NodeDown'
  | 'NodeCrashing'
  | 'NodeSlow'
  | 'NoLeader'
  | 'TwoNodes'
  | 'ReplicasOutOfSync'
  | 'WorkerCrashed'
  | 'CertificateExpiring'
  | 'Error'
  | 'Warning'
  | 'ReloadFailed'
  | 'RulesFailing'
  | 'NotificationsFailing'
  | 'Overloaded'
  | 'NeedsNodes'
  | 'MemoryHigh'
  | 'SamplesRefused'
  | 'SeriesLimitNear'
  | 'DiskFull'
  | 'DiskFillingUp'
  | 'CompactionFailing'
  | 'BucketUnavailable'
  | 'BucketBacklog'}`;

export const builtinAlerts: Readonly<Record<BuiltinAlertName, Definition>> = {
  TorchringNodeDown: critical(2, troubleshoot('nodes.md#a-node-is-down')),
  TorchringNodeCrashing: warning(0, troubleshoot('alerts.md#a-node-keeps-crashing')),
  TorchringNodeSlow: critical(2, troubleshoot('nodes.md#a-node-is-slow')),
  TorchringNoLeader: critical(1, troubleshoot('nodes.md#no-leader')),
  TorchringTwoNodes: warning(30, troubleshoot('nodes.md#only-two-nodes-are-running')),
  TorchringReplicasOutOfSync: warning(30, troubleshoot('nodes.md#replicas-are-out-of-sync')),
  TorchringWorkerCrashed: warning(0, troubleshoot('nodes.md#a-worker-crashed')),
  TorchringCertificateExpiring: warning(5, troubleshoot('nodes.md#a-certificate-expires')),
  TorchringError: critical(2, troubleshoot('alerts.md#the-status-shows-a-problem')),
  TorchringWarning: warning(15, troubleshoot('alerts.md#the-status-shows-a-problem')),
  TorchringReloadFailed: warning(2, troubleshoot('alerts.md#a-reload-failed')),
  TorchringRulesFailing: critical(10, troubleshoot('alerts.md#rules-fail')),
  TorchringNotificationsFailing: critical(0, troubleshoot('alerts.md#notifications-fail')),
  TorchringOverloaded: warning(1, 'docs/operate/overload.md#finding-the-source'),
  TorchringNeedsNodes: warning(60, 'docs/operate/grow.md#do-i-need-another-node'),
  TorchringMemoryHigh: warning(15, troubleshoot('samples.md#memory-is-short')),
  TorchringSamplesRefused: warning(15, troubleshoot('samples.md#samples-are-refused')),
  // The series of a rollout count twice for up to five minutes.
  TorchringSeriesLimitNear: warning(10, 'docs/operate/policy.md#warn-and-charge-a-team'),
  // Other replicas take over from a full disk well within this time.
  TorchringDiskFull: critical(0.5, troubleshoot('disks.md#a-full-disk')),
  TorchringDiskFillingUp: warning(15, troubleshoot('disks.md#a-disk-is-filling-up')),
  TorchringCompactionFailing: warning(0, troubleshoot('disks.md#compaction-fails')),
  // Scrapes, notifications and recent queries do not need the bucket.
  TorchringBucketUnavailable: warning(10, troubleshoot('bucket.md#the-bucket-is-unavailable')),
  TorchringBucketBacklog: warning(360, troubleshoot('bucket.md#blocks-do-not-move')),
};

/** A reason for an alert that holds now. Several may have the same labels, and so make one alert. */
export interface Condition {
  readonly name: BuiltinAlertName;
  /** Besides `alertname`, `severity` and `job`. Nothing that changes belongs here, because a change would page again. */
  readonly labels?: Readonly<Record<string, string>>;
  readonly summary: string;
  readonly description?: string;
  /** The node that reports it about itself. */
  readonly node?: string | undefined;
  /** The wait starts again when this or `node` changes, so the steps of a rollout do not add up. */
  readonly episode?: string;
  /** In place of the alert's own. With Infinity, the condition only keeps an alert firing. */
  readonly forMinutes?: number;
}
