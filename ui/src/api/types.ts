/** The response fields that several pages read. docs/reference/http-api.md describes them. */
export type Labels = Record<string, string>;

export interface Histogram {
  count: string;
  sum: string;
  buckets?: [boundaries: number, lower: string, upper: string, count: string][];
}

export interface Series {
  /** The UI adds the name of the query where a panel has several. */
  query?: string;
  metric: Labels;
  value?: [number, string];
  values?: [number, string][];
  histogram?: [number, Histogram];
  histograms?: [number, Histogram][];
}

export interface NodeStats {
  node: string;
  expr: string;
  shardsAsked: number;
  pushedDown: boolean;
  series: number;
  samples: number;
  workMs: number;
  bytes: number;
  ms: number;
}

export type QueryData = (
  | { resultType: 'vector' | 'matrix'; result: Series[] }
  | { resultType: 'scalar' | 'string'; result: [number, string] }
) & { explain?: string; stats?: { nodes?: NodeStats[] } };

export interface DiscoveredTarget {
  scrapePool: string;
  discoveredLabels: Labels;
  /** Absent when relabeling dropped the target. */
  labels?: Labels;
  /** Says why a target that relabeling kept cannot be scraped. */
  error?: string;
}

export interface Target extends DiscoveredTarget {
  labels: Labels;
  scrapeUrl: string;
  globalUrl: string;
  health: 'up' | 'down' | 'unknown';
  lastError: string;
  lastScrape: string;
  lastScrapeDuration: number;
  node: string;
  /** The peer that fetches the target for `node`, and the error that `node` gets itself. */
  fetchedBy?: string;
  fetchReason?: string;
}

export interface Targets {
  activeTargets: Target[];
  droppedTargets: DiscoveredTarget[];
  invalidTargets?: DiscoveredTarget[];
  /** For every scrape pool, including the targets beyond `keep_dropped_targets`. */
  droppedTargetCounts: Record<string, number> | null;
}

export interface RuleAlert {
  labels: Labels;
  annotations: Labels;
  state: 'pending' | 'firing';
  activeAt: string;
  value: string;
}

export interface Rule {
  type: 'alerting' | 'recording';
  name: string;
  query: string;
  labels?: Labels;
  annotations?: Labels;
  duration?: number;
  keepFiringFor?: number;
  state?: string;
  alerts?: RuleAlert[] | null;
  health: 'ok' | 'err' | 'unknown';
  lastError?: string;
  evaluationTime: number;
}

export interface RuleGroup {
  name: string;
  /** The namespace, if the source is `api`. */
  file: string;
  source?: 'file' | 'operator' | 'api';
  tenant?: string;
  team?: string;
  /** The selectors of the group's owners, which limit what it reads. */
  selectors?: string;
  sourceTenants?: string[];
  queryOffset?: number;
  limit?: number;
  node?: string;
  interval: number;
  evaluationTime: number;
  lastEvaluation: string;
  rules: Rule[];
}

export interface RoutedAlert {
  fingerprint: string;
  labels: Labels;
  annotations: Labels;
  startsAt: string;
  generatorURL?: string;
  receivers: { name: string }[];
  status: { silencedBy: string[]; inhibitedBy: string[]; acknowledgedBy?: string };
}

export interface Delivery {
  receiver: string;
  integration?: string;
  index?: number;
  groupKey: string;
  state: string;
  message: string;
  lastNotifiedAt?: string;
  nextAttemptAt?: string;
  error?: string;
}

export interface AlertDeliveries {
  fingerprint: string;
  labels: Labels;
  deliveries: Delivery[];
}

export interface Notification {
  id: string;
  time: string;
  receiver: string;
  integration: string;
  index: number;
  groupKey: string;
  groupLabels: Labels;
  reason: string;
  outcome: 'delivered' | 'failed' | 'not_sent';
  error?: string;
  node: string;
  firing: number;
  resolved: number;
  /** Only the first few. */
  alerts: { fingerprint: string; labels: Labels; status: string; summary?: string }[];
}

export interface Matcher {
  name: string;
  value: string;
  isRegex: boolean;
  isEqual: boolean;
}

export interface Silence {
  id: string;
  status: { state: 'active' | 'pending' | 'expired' };
  matchers: Matcher[];
  startsAt: string;
  endsAt: string;
  updatedAt: string;
  createdBy: string;
  comment: string;
  acknowledges?: { fingerprint: string; startsAt: string };
}

export interface Member {
  hasUnlistedData?: true;
  id: string;
  state: 'alive' | 'suspect' | 'dead' | 'left';
  status: 'active' | 'draining' | 'drained' | 'forgotten';
  since: string;
  role: string;
  zone: string;
  shards: number;
  httpAddress: string;
  version: string;
  configHash: string;
  maintenanceUntil?: string;
  isDemoted?: true;
  prometheusBytes?: number;
  isStarting?: true;
}

export interface Shard {
  shard: number;
  owner: string;
  holders: string[];
  replicas: string[];
  inSync: string[];
}

export interface Movement {
  shard: number;
  from: string;
  to: string;
  handover: boolean;
  waiting: boolean;
  progress: {
    bytesDone: number;
    bytesTotal: number | null;
    bytesPerSecond?: number | null;
    secondsLeft: number | null;
  } | null;
}

export interface Verdict {
  state: 'ok' | 'warning' | 'error';
  summary: string;
  problems: {
    code: string;
    severity: 'warning' | 'error';
    scope: 'cluster' | 'node';
    nodes: string[];
    title: string;
    reason: string;
    remedy: string;
  }[];
  notes?: { nodes: string[]; reason: string }[];
}

export interface Takeover {
  phase: 'importing' | 'waiting' | 'incomplete' | 'following' | 'done';
  summary: string;
  percent: number | null;
}

export interface Cluster {
  name: string;
  self: string;
  leader: string | null;
  notifier: string | null;
  frozen: boolean;
  replicationFactor?: number;
  members: Member[];
  controlGroup: { term: number; voters: string[] } | null;
  shards: Shard[];
  movements: Movement[];
  takeover?: Takeover;
  placement?: { job: string; labels: string[]; settled: boolean }[];
  problems?: { node: string; code: string; severity: string; message: string }[];
  verdict: Verdict;
}
