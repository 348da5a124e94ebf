/** Advice for flags of Alertmanager that `torchring node` does not accept. */

const renamed: ReadonlyMap<string, string> = new Map([
  ['cluster.peer', '--cluster.join'],
  ['cluster.peer-name', '--node.id'],
  ['cluster.label', '--cluster.name'],
  ['cluster.tls-config', '--cluster.tls-cert-file, --cluster.tls-key-file and --cluster.tls-ca-file'],
  ['cluster.allow-insecure-public-advertise-address-discovery', '--cluster.advertise-address'],
  ['storage.path', '--storage.tsdb.path'],
]);

const withoutEquivalent: ReadonlySet<string> = new Set([
  'alerts.gc-interval',
  'cluster.gossip-interval',
  'cluster.peer-timeout',
  'cluster.peers-resolve-timeout',
  'cluster.probe-interval',
  'cluster.probe-timeout',
  'cluster.pushpull-interval',
  'cluster.reconnect-interval',
  'cluster.reconnect-timeout',
  'cluster.settle-timeout',
  'cluster.tcp-timeout',
  'data.maintenance-interval',
  'dispatch.maintenance-interval',
  'dispatch.start-delay',
  'log.silences',
  'web.get-concurrency',
  'web.systemd-socket',
  'web.timeout',
]);

/** Rewrites the parser's "unknown option" message if the option is one of Alertmanager's. */
export function withAlertmanagerAdvice(message: string): string {
  const name = /^unknown option '--([^=']+)/.exec(message)?.[1] ?? '';
  const ours = renamed.get(name);
  if (ours !== undefined) return `unknown option '--${name}': use ${ours} instead of this Alertmanager flag`;
  return withoutEquivalent.has(name)
    ? `unknown option '--${name}': this Alertmanager flag has no equivalent; remove it`
    : message;
}
