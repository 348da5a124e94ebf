/** The folders of `src/`, lowest layer first. A folder imports only from the layers below its own, in its tests too. */
export const layers: readonly (readonly string[])[] = [
  ['lib'],
  ['cluster', 'formats'],
  ['storage'],
  ['query', 'collect'],
  ['alerts', 'remote'],
  ['server', 'actors', 'bulk'],
  ['services'],
  ['node', 'tools'],
  ['cli'],
];

/**
 * The module map: which module may import which, and which folders are pure. ARCHITECTURE.md describes it; this file
 * enforces it. Imports are transitive: a module may import whatever its listed modules may.
 */
export const moduleImports: Readonly<Record<string, readonly string[]>> = {
  'proto/gen': [],
  'src/lib/base': [],
  'src/lib/model': ['src/lib/base'],
  'src/lib/disk': ['src/lib/base'],
  'src/lib/runtime': ['src/lib/base'],
  'src/lib/config': ['src/lib/model'],
  'src/lib/http': ['src/lib/config'],
  'src/lib/tracing': ['src/lib/http', 'proto/gen'],
  'src/storage/tsdb': ['src/lib/disk', 'src/lib/model'],
  'src/lib/promql': ['src/lib/model'],
  'src/formats/series': ['src/lib/promql'],
  'src/query/promql': ['src/formats/series'],
  'src/storage/policy': ['src/lib/config', 'src/lib/promql'],
  'src/collect/scrape': ['src/lib/http'],
  'src/collect/discovery': ['src/lib/http'],
  'src/server/dashboards': ['src/lib/model'],
  'src/collect/staleness': ['src/lib/model', 'src/lib/runtime'],
  'src/lib/template': ['src/lib/config'],
  'src/alerts/rules': ['src/lib/config', 'src/lib/promql', 'src/lib/template'],
  'src/tools/ruletest': ['src/query/promql', 'src/alerts/rules'],
  'src/alerts/alertmanager': ['src/lib/http', 'src/lib/template'],
  'src/services/pushgateway': [
    'src/cluster',
    'src/formats/remote',
    'src/collect/scrape',
    'src/collect/staleness',
  ],
  'src/formats/remote': ['src/lib/disk', 'src/lib/config', 'proto/gen'],
  'src/lib/calls': ['src/lib/model', 'src/lib/runtime'],
  'src/lib/rpc': ['src/lib/calls', 'proto/gen'],
  'src/cluster': ['src/lib/disk', 'src/lib/rpc'],
  'src/query/distributed': ['src/query/promql', 'proto/gen'],
  'src/storage/shards': [
    'src/cluster',
    'src/storage/policy',
    'src/formats/series',
    'src/formats/remote',
    'src/lib/runtime',
    'src/lib/tracing',
    'src/storage/tsdb',
  ],
  'src/storage/documents': ['src/cluster'],
  'src/storage/objects': ['src/lib/disk', 'src/lib/http'],
  'src/storage/bucket': ['src/storage/objects', 'src/storage/shards'],
  'src/storage/ingest': ['src/storage/shards'],
  'src/query/serving': ['src/storage/shards', 'src/query/distributed'],
  'src/query/explore': ['src/query/serving'],
  'src/storage/replication': ['src/storage/ingest'],
  'src/remote': [
    'src/formats/prometheus_files',
    'src/collect/scrape',
    'src/query/distributed',
    'src/storage/shards',
  ],
  'src/formats/prometheus_files': ['src/formats/remote'],
  'src/bulk/migrate': [
    'src/bulk/backup',
    'src/formats/prometheus_files',
    'src/collect/scrape',
    'src/storage/transfer',
  ],
  'src/storage/transfer': ['src/storage/ingest'],
  'src/bulk/backup': ['src/storage/objects', 'src/storage/transfer'],
  'src/alerts/state': ['src/alerts/alertmanager', 'src/storage/documents', 'src/alerts/rules'],
  'src/alerts/replay': ['src/alerts/alertmanager', 'src/alerts/rules', 'src/query/serving'],
  'src/actors': [
    'src/alerts/replay',
    'src/alerts/state',
    'src/collect/discovery',
    'src/query/explore',
    'src/remote',
    'src/storage/replication',
    'src/storage/bucket',
    'src/collect/scrape',
    'src/collect/staleness',
    'src/lib/tracing',
    'src/storage/transfer',
  ],
  'src/server/api': ['src/lib/http', 'src/lib/promql'],
  'src/server/web': ['src/server/api', 'src/lib/config', 'src/server/dashboards'],
  'src/server/access': ['src/lib/http', 'src/storage/policy', 'src/server/web'],
  'src/tools/exporters': ['src/collect/discovery', 'src/lib/disk', 'src/server/web'],
  'src/tools/drill': ['src/server/api', 'src/lib/http', 'src/formats/remote'],
  'src/tools/compare': ['src/server/dashboards', 'src/lib/http', 'src/lib/promql', 'src/alerts/rules'],
  'src/services/kubernetes': [
    'src/alerts/rules',
    'src/cluster',
    'src/collect/discovery',
    'src/collect/scrape',
    'src/lib/promql',
    'src/server/web',
  ],
  'src/services/backups': ['src/alerts/state'],
  'src/services/gaps': ['src/cluster', 'src/storage/shards'],
  'src/services/health': ['src/actors'],
  'src/services/limits': ['src/actors'],
  'src/services/usage': ['src/actors', 'src/server/api'],
  'src/services/dashboards': ['src/server/dashboards', 'src/services/usage'],
  'src/services/external_alertmanagers': ['src/actors'],
  'src/services/capacity': ['src/actors', 'src/server/api'],
  'src/services/status': ['src/services/limits', 'src/server/api'],
  'src/services/takeover': ['src/bulk/migrate', 'src/services/gaps', 'src/alerts/state', 'src/server/api'],
  'src/node': [
    'src/services/takeover',
    'src/services/external_alertmanagers',
    'src/services/kubernetes',
    'src/services/pushgateway',
    'src/services/dashboards',
    'src/server/access',
    'src/services/status',
    'src/services/capacity',
    'src/services/backups',
    'src/services/gaps',
    'src/services/health',
  ],
  'src/cli': [
    'src/bulk/migrate',
    'src/tools/compare',
    'src/tools/drill',
    'src/bulk/backup',
    'src/tools/exporters',
    'src/node',
    'src/tools/ruletest',
  ],
};

/**
 * Additional entry points, with re-exports like index.ts, for what the control thread needs from a module that runs
 * in workers. Through the index it would load hundreds of files that it never runs. Likewise for code that runs in the browser.
 */
export const extraEntryPoints: readonly string[] = [
  'src/lib/model/browser.ts',
  'src/formats/remote/settings.ts',
  'src/collect/scrape/settings.ts',
];

/**
 * Type imports that are allowed to close a cycle because the types are mutually recursive. Maps the importing
 * file to the imported file.
 */
export const inherentCycles: Readonly<Record<string, string>> = {
  // A system sends through its link, which delivers into the system.
  'src/lib/runtime/remote/node_link.ts': 'src/lib/runtime/system.ts',
};

/** Folders whose code is a function of its arguments: no I/O, clock, timers or randomness of their own. */
export const pureFolders: readonly string[] = [
  'src/cluster/gossip',
  'src/cluster/ring',
  'src/cluster/raft',
  'src/cluster/control',
  'src/storage/replication/machine',
  'src/services/takeover/machine',
  'src/server/dashboards',
];

/** Folders where only `src/lib/base` may touch the clock, timers and randomness directly. */
export const injectedTimeFolders: readonly string[] = [
  'src/lib/model',
  'src/lib/runtime',
  'src/storage/tsdb',
  'src/lib/promql',
  'src/formats/series',
  'src/query/promql',
  'src/lib/http',
  'src/collect/scrape',
  'src/collect/discovery',
  'src/lib/template',
  'src/alerts/rules',
  'src/alerts/replay',
  'src/alerts/alertmanager',
  'src/formats/remote',
  'src/cluster',
  'src/lib/config',
  'src/lib/calls',
  'src/lib/rpc',
  'src/query/distributed',
  'src/storage/shards',
  'src/storage/ingest',
  'src/storage/bucket',
  'src/query/serving',
  'src/query/explore',
  'src/storage/replication',
  'src/remote',
  'src/storage/transfer',
  'src/alerts/state',
  'src/services/pushgateway',
  'src/collect/staleness',
  'src/actors',
  'src/services/kubernetes',
  'src/services/limits',
  'src/services/backups',
  'src/services/gaps',
  'src/services/takeover',
  'src/services/health',
  'src/services/usage',
  'src/services/external_alertmanagers',
  'src/services/status',
  'src/services/capacity',
];

/** A file's module, or undefined outside the modules (tests of the whole, benches, scripts). */
export function moduleOf(path: string): string | undefined {
  return Object.keys(moduleImports).find((module) => path.startsWith(`${module}/`));
}

/** Every module that `module` may import, itself excluded. */
export function reachable(module: string): ReadonlySet<string> {
  const found = new Set<string>();
  const visit = (from: string): void => {
    for (const next of moduleImports[from] ?? []) {
      if (found.has(next)) continue;
      found.add(next);
      visit(next);
    }
  };
  visit(module);
  return found;
}
