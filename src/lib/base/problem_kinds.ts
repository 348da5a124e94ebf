/** Every condition that the status can show, with its title and remedy. docs/troubleshoot/status.md lists the remedies. */
export const problemKinds = {
  // The cluster as a whole.
  awaiting_bootstrap: {
    title: 'Not bootstrapped',
    remedy: 'Start as many nodes as --cluster.expect names, and check their --cluster.join.',
  },
  no_quorum: {
    title: 'No quorum',
    remedy:
      'Start the voters that are down, or restore the network between the nodes. If they will not return, run "torchring cluster recover".',
  },
  no_leader: {
    title: 'No leader',
    remedy: 'An election takes a few seconds. If this lasts, check the cluster port between the nodes.',
  },
  quorum_lost: {
    title: 'Quorum lost for good',
    remedy: 'Restore the data directories of the voters, or run "torchring cluster recover".',
  },
  writes_refused: {
    title: 'Writes refused without a quorum',
    remedy:
      'Restore the network or start the other nodes. If they will not return, run "torchring cluster recover". Senders retry meanwhile.',
  },
  node_down: {
    title: 'Node down',
    remedy: 'Start the node again. If it will not return, run "torchring cluster forget NODE".',
  },
  node_stopped: {
    title: 'Node stopped',
    remedy:
      'Start the node again before you stop another. If it will not return, run "torchring cluster forget NODE".',
  },
  node_starting: {
    title: 'Node starting',
    remedy: 'Wait for it with "torchring cluster wait". It keeps its replicas meanwhile.',
  },
  node_maintenance: {
    title: 'Node under maintenance',
    remedy:
      'Start the node again before you stop another. To have it replaced, run "torchring cluster maintenance NODE --end".',
  },
  node_unresponsive: {
    title: 'Node not responding',
    remedy: "If this lasts, check the node's CPU, memory and network.",
  },
  disk_slow: {
    title: 'Slow disk',
    remedy: "Check the node's disk for errors, and its volume for exhausted IOPS or burst credits.",
  },
  node_slow: {
    title: 'Slow node',
    remedy: "Check the node's CPU limit, memory, disk and network. Restart it if a worker is stuck.",
  },
  network_slow: {
    title: 'Slow or broken link',
    remedy:
      'Check the firewall rules, the MTU and the packet loss between these nodes, for the cluster port and the worker ports.',
  },
  node_egress_failing: {
    title: 'Node cannot reach what others reach',
    remedy: 'Fix the causes that the node reports as destination_unreachable.',
  },
  destination_unreachable: {
    title: 'Destination unreachable from one node',
    remedy: "Check the node's routes, firewall rules and DNS, and its secret and CA files.",
  },
  node_demoted: {
    title: 'Node demoted and cut off',
    remedy: 'Run "torchring cluster status" against another node for the cause.',
  },
  node_drained: {
    title: 'Node drained',
    remedy:
      'Stop the node and run "torchring cluster forget NODE", or put it back with "torchring cluster undrain NODE".',
  },
  data_unavailable: {
    title: 'Data unavailable',
    remedy:
      'Start the node with its data directory. To give up the samples that only it has, run "torchring cluster forget NODE".',
  },
  shards_under_replicated: {
    title: 'Missing replicas',
    remedy:
      'Stop no further node until the replicas have caught up. Those of a node that is down are replaced after --cluster.replace-after.',
  },
  too_few_shards: {
    title: 'Too few shards',
    remedy:
      'Double the shards with "torchring cluster split". Until then, adding nodes or cores helps little.',
  },
  shards_too_large: {
    title: 'Shards too large',
    remedy: 'Double the shards with "torchring cluster split".',
  },
  workers_unbalanced: {
    title: 'Shards unevenly spread over workers',
    remedy:
      'Restart the node when convenient, one node at a time. If the last attempt failed, fix its cause first.',
  },

  // Membership.
  awaiting_state: {
    title: 'Waiting for the cluster state',
    remedy:
      'Start the other nodes with their data directories. If most have lost them, run "torchring cluster recover".',
  },
  previous_secret: {
    title: 'Previous secret still accepted',
    remedy: 'Once every node has the new secret, restart them one at a time without the previous one.',
  },
  cluster_unauthenticated: {
    title: 'No cluster secret required',
    remedy:
      'Set --cluster.secret-file or the --cluster.tls-* flags on every node. Then remove --cluster.insecure and an empty previous secret.',
  },
  certificate_expiring: {
    title: 'Certificate expires soon',
    remedy: 'Renew the certificate. Nodes load renewed files without a restart.',
  },
  certificate_expired: {
    title: 'Certificate expired',
    remedy: 'Renew the certificate, and restart no node until then: open connections still work.',
  },
  duplicate_node: {
    title: 'Node ID in use',
    remedy: 'Start the new node with a --node.id of its own and an empty data directory.',
  },
  foreign_node: {
    title: 'Node of another cluster',
    remedy:
      'Remove its address from --cluster.join, or start it with --cluster.join and an empty data directory.',
  },
  peer_refused: {
    title: 'Refused by a peer',
    remedy:
      'Check that --cluster.join names only members, and that all have the same cluster name and secret.',
  },
  outdated_node: {
    title: 'Outdated node',
    remedy: 'Upgrade the node that was refused.',
  },
  version_held: {
    title: 'Cluster version held',
    remedy: 'To complete the upgrade, restart the named members without --cluster.hold-version.',
  },
  upgrade_pending: {
    title: 'Upgrade pending',
    remedy: 'Upgrade the remaining members, and forget those that will not return.',
  },
  worker_port_unavailable: {
    title: 'Worker port unavailable',
    remedy: 'Free the ports of --cluster.worker-ports, or choose another range.',
  },

  // Configuration.
  reload_failed: {
    title: 'Reload failed',
    remedy:
      'Fix the file and reload. Do not restart the node before that: it would fail to start, or use an empty file.',
  },
  config_mismatch: {
    title: 'Different configurations',
    remedy:
      'Give all nodes the same files and run "torchring cluster reload". If a node lacks the flag for a file, restart it with that flag.',
  },
  settings_mismatch: {
    title: 'Different settings',
    remedy:
      'Restart the nodes one at a time with the same flags. A node that is down counts until it is forgotten.',
  },
  relabel_collision: {
    title: 'Relabeled series collide',
    remedy: "Keep a label that tells the series apart in the policy's write_relabel_configs, or drop them.",
  },
  policy_not_in_force: {
    title: 'Policy not in force',
    remedy: 'Finish any upgrade, give all nodes the same --policy.file, and run "torchring cluster reload".',
  },
  history_change_pending: {
    title: 'Change of retention or downsampling pending',
    remedy:
      'To keep the samples, restore the retention time or the policy. "torchring check policy FILE --url=…" shows what a policy removes.',
  },
  backup_overdue: {
    title: 'Backup overdue',
    remedy:
      'Read the log of the backup\'s timer or CronJob. If backups have ended on purpose, run "torchring backup forget-schedule".',
  },
  setting_without_effect: {
    title: 'Setting without effect',
    remedy: 'Correct the flag or setting that the reason names, or remove it.',
  },
  operator_field_ignored: {
    title: 'Operator field ignored',
    remedy: 'Remove the field from the object.',
  },
  operator_object_invalid: {
    title: 'Invalid Operator object',
    remedy: 'Correct or delete the object.',
  },

  // The machine.
  node_stalled: {
    title: 'Node stalled',
    remedy: "Check the machine's CPU limit, load and swapping. Give the node more CPU, or drain it.",
  },
  cpu_short: {
    title: 'Cluster short of CPU',
    remedy:
      'Raise the CPU limits, add cores or machines, or reduce the load. More nodes on the same cores do not help.',
  },
  node_cpu_short: {
    title: 'Node short of CPU',
    remedy: "Raise the node's CPU limit, or move other programs off its machine.",
  },
  worker_unavailable: {
    title: 'Worker unavailable',
    remedy: "If this lasts, look for a crash in the node's log, and check its CPU and memory.",
  },
  restart_loop: {
    title: 'Actor or thread keeps restarting',
    remedy:
      "Look for the error in the node's log, and report it as a bug. Restart the node if the actor is not restarted.",
  },
  memory_pressure: {
    title: 'Memory pressure',
    remedy: 'Add memory or nodes, or drop series.',
  },
  series_refused: {
    title: 'New series refused',
    remedy: 'Drop the metric or label that the message names, or raise the limit that it names.',
  },
  memory_headroom_low: {
    title: 'No memory for a lost node',
    remedy:
      'Add memory or nodes, or drop series, before a node is lost. "torchring cluster capacity" shows how many nodes are needed.',
  },
  disk_headroom_low: {
    title: 'No disk space for a lost node',
    remedy:
      'Enlarge the disks, add nodes or lower the retention before a node is lost. "torchring cluster capacity" shows how many nodes are needed.',
  },
  replicas_refused: {
    title: 'No room for replicas',
    remedy:
      'Start the lost node again, or add nodes, memory or disk space; see "torchring cluster capacity". The replicas are made as soon as they fit.',
  },
  overloaded: {
    title: 'Overloaded',
    remedy:
      'Reduce the load of the job, sender, rule group or query that the message names, or add nodes, cores or memory. Senders retry refused writes, so a backlog ends by itself.',
  },
  pool_full: {
    title: 'Shared limit reached',
    remedy:
      'Reduce the use of the user or tenant that the message names, or raise the limit. This warning ends at most five minutes after the last refusal.',
  },
  clock_offset: {
    title: 'Wrong clock',
    remedy: 'Check NTP on the machine.',
  },

  // Storage.
  disk_full: {
    title: 'Disk full or failing',
    remedy: 'Free up space or fix the disk; no restart is needed.',
  },
  raft_log_unwritable: {
    title: 'Raft log unwritable',
    remedy: 'Free up space or fix the disk; no restart is needed.',
  },
  raft_log_went_back: {
    title: 'Older copy of the data directory',
    remedy:
      'The node catches up by itself. If there is no quorum, start the other voters. If you restored no copy or snapshot, check the disk.',
  },
  raft_log_quarantined: {
    title: 'Raft log replaced',
    remedy: 'Replace the disk if it is failing. This warning ends when the directory is removed.',
  },
  replica_damaged: {
    title: 'Replica damaged',
    remedy: 'Keep the other nodes running until the repair is complete.',
  },
  replica_unverified: {
    title: 'Replica not verified',
    remedy:
      'Start the other replica. If its disk is gone, accept the gap, or restore a backup if the unverified node started from a copy or snapshot.',
  },
  split_in_progress: {
    title: 'Shard split in progress',
    remedy: 'No action is needed. The node works normally, and may be restarted.',
  },
  split_stalled: {
    title: 'Shard split stalled',
    remedy:
      "Free space on the node's disk or repair it, and restore the quorum if it is lost. The split then continues by itself.",
  },
  shard_count_mismatch: {
    title: 'Data has another number of shards',
    remedy:
      'Stop this node. To keep its data, start it without control/ in a separate cluster, back that up, and restore the backup here.',
  },
  storage_migrating: {
    title: 'Storage migration in progress',
    remedy: 'No action is needed unless attempts fail. The node works normally, and may be restarted.',
  },
  deletion_applied_late: {
    title: 'Deletion applied late',
    remedy:
      'If samples of that range arrived after the deletion, write them again. Then run "torchring cluster gaps --accept ID".',
  },
  data_quarantined: {
    title: 'Damaged data repaired',
    remedy: 'Replace the disk if it is failing. This warning ends when the directory is removed.',
  },
  data_lost: {
    title: 'Samples lost',
    remedy:
      'Run "torchring restore" if you have a backup. Accept what is left of the loss with "torchring cluster gaps --accept ID".',
  },
  gap_recorded: {
    title: 'Samples not collected',
    remedy:
      'Run "torchring cluster gaps" for details; "torchring rules backfill" fills in recorded series. This warning ends after an hour.',
  },
  bucket_unavailable: {
    title: 'Bucket unavailable',
    remedy:
      'Check the bucket, its credentials and the network. Blocks wait on local disks, and queries of older data are incomplete.',
  },
  bucket_refused: {
    title: 'Bucket used by another cluster',
    remedy:
      'Give each cluster its own prefix. If the other cluster is lost or stopped for good, or this one was restored from snapshots, run "torchring cluster bucket adopt".',
  },
  bucket_mismatch: {
    title: 'Different buckets',
    remedy:
      'Start every node with the same --storage.bucket.url. If the bucket was copied, first copy what it has gained since.',
  },
  bucket_not_configured: {
    title: 'Bucket not configured',
    remedy:
      'Start every node with the same --storage.bucket.url. To stop using the bucket, run "torchring cluster bucket recall" first.',
  },
  bucket_size_exceeded: {
    title: 'Waiting blocks exceed the retention size',
    remedy:
      'Make the bucket available, lower --storage.bucket.after, or raise --storage.tsdb.retention.size.',
  },
  bucket_blocks_dropped: {
    title: 'Blocks deleted before their move',
    remedy:
      'Add disk space, make the bucket available, or lower --storage.bucket.after. This error ends when the node restarts.',
  },
  bucket_recall_paused: {
    title: 'Recall paused',
    remedy: 'Add disk space and remove any retention size, or run "torchring cluster bucket resume".',
  },
  bucket_object_damaged: {
    title: 'Object missing or damaged',
    remedy:
      'Restore the object and run "torchring cluster verify". Otherwise run "torchring cluster bucket discard OBJECT" and restore a backup.',
  },

  // Collecting and sending samples.
  discovery_unsupported: {
    title: 'Service discovery not supported',
    remedy:
      'List these targets with http_sd_configs, file_sd_configs or another supported mechanism, and remove the section.',
  },
  targets_invalid: {
    title: 'Invalid targets',
    remedy:
      "Correct the job's relabel_configs, or let them drop these targets. The Discovery page lists each with its error.",
  },
  discovery_failed: {
    title: 'Service discovery failing',
    remedy:
      "Correct the target file that is named, or check the provider's address, credentials and permissions. The last targets are still scraped.",
  },
  pushgateway_not_stored: {
    title: 'Pushed metrics not stored',
    remedy: 'Fix the other problems of the cluster; the write is retried.',
  },
  remote_write_failing: {
    title: 'Remote write failing',
    remedy: 'Check the receiver, and the remote_write URL and credentials.',
  },
  remote_write_refused: {
    title: 'Remote write refused',
    remedy: 'Fix the cause that the receiver names. Refused samples are not sent again.',
  },

  // Alerting.
  rules_failing: {
    title: 'Rules failing',
    remedy: 'See the errors on the Rules page. A rule that lacks data resumes once its shards can be read.',
  },
  rules_lack_data: {
    title: 'Rules lack data',
    remedy: 'Resolve the other problems, such as a node that is down, refused series or skipped scrapes.',
  },
  rules_slow: {
    title: 'Rules too slow',
    remedy: 'Find the slow rules on the Rules page. Simplify them, divide the group, or raise its interval.',
  },
  rule_owner_missing: {
    title: 'Rule group without an owner',
    remedy:
      'Give its team an editor, or hand it over with "torchring access transfer", or remove it with "torchring access delete". Restore a missing tenants section.',
  },
  dashboard_owner_missing: {
    title: 'Dashboard without an owner',
    remedy:
      'Give its team an editor, or hand it over with "torchring access transfer", or remove it with "torchring access delete".',
  },
  rule_tenant_revoked: {
    title: 'Access to a source tenant was revoked',
    remedy:
      'Restore the access, save the group as an editor who may read those tenants, or remove them from source_tenants.',
  },
  slo_ambiguous: {
    title: 'Two SLOs share their series',
    remedy: 'Give both SLOs a label with different values, or rename one, and load them again.',
  },
  slo_retention_short: {
    title: 'SLO longer than the retention',
    remedy:
      "Raise the retention, for all series or in the policy file for those of the SLO, or shorten the SLO's period.",
  },
  rule_outside_selectors: {
    title: "Rule outside its owner's selectors",
    remedy: "Correct the rule and save its group again, or change the team's selectors or may_write_to.",
  },
  alert_leader_silent: {
    title: 'Nobody is notified',
    remedy: 'Give every node the same --alertmanager.config.file.',
  },
  team_routing: {
    title: "Team's routing needs attention",
    remedy:
      'Fix the cause that the message names. Or give the configuration to another team with "torchring access transfer", or remove it with "torchring alertmanager delete --team ID".',
  },
  notifications_failing: {
    title: 'Notifications failing',
    remedy:
      'Check the receiver and its credentials; "torchring alertmanager test-receiver" tries it, or for a team the Routing page.',
  },
  routing_failing: {
    title: 'Alert routing failing',
    remedy:
      'Correct or remove what the message names, and report the error as a bug. Other routes are not affected.',
  },
  template_failing: {
    title: 'Notification template failing',
    remedy:
      'Correct the template and reload; "torchring alertmanager test-receiver" tries it. Otherwise this warning ends 15 minutes after the last failure.',
  },
  external_alertmanager_failing: {
    title: 'External Alertmanager failing',
    remedy: 'Check that Alertmanager, and its address and credentials in alerting.alertmanagers.',
  },
  duplicate_notifications: {
    title: 'Two notification paths',
    remedy: 'Remove either alerting.alertmanagers from prometheus.yml, or --alertmanager.config.file.',
  },
  takeover_running: {
    title: 'Taking over from Prometheus',
    remedy: 'Keep Prometheus running until this ends. It evaluates the rules and sends the alerts meanwhile.',
  },
  takeover_blocked: {
    title: 'Takeover blocked',
    remedy:
      'Keep Prometheus running, and mend the cause. To go ahead anyway, run "torchring cluster take-over".',
  },
  takeover_incomplete: {
    title: 'Import from Prometheus incomplete',
    remedy:
      'Mend the cause, or start Prometheus again; the import resumes by itself. To give up missing history, accept its gap with "torchring cluster gaps".',
  },
  shadow_mode: {
    title: 'Shadow mode',
    remedy: 'To start sending, restart every node without --shadow.',
  },
  shadow_mismatch: {
    title: 'Shadow mode on some nodes only',
    remedy: 'Set --shadow on all nodes or on none.',
  },
  alerting_suspended: {
    title: 'Alerting suspended',
    remedy: 'Restore the network between this node and the others.',
  },
  alert_state_full: {
    title: 'Alert state almost full',
    remedy: 'Reduce the number of alerts, or the size of their labels and annotations.',
  },
} as const;

export type ProblemCode = keyof typeof problemKinds;
