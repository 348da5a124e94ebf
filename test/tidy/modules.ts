/**
 * The module map: which module may import which, and which folders are pure. ARCHITECTURE.md describes it; this file
 * enforces it. Imports are transitive: a module may import whatever its listed modules may.
 */
export const moduleImports: Readonly<Record<string, readonly string[]>> = {
  'proto/gen': [],
  'src/base': [],
  'src/model': ['src/base'],
  'src/disk': ['src/base'],
  'src/runtime': ['src/base'],
  'src/config': ['src/model'],
  'src/http': ['src/config'],
  'src/tracing': ['src/http', 'proto/gen'],
  'src/tsdb': ['src/disk', 'src/model'],
  'src/promql': ['src/model'],
  'src/policy': ['src/config', 'src/promql'],
  'src/scrape': ['src/http'],
  'src/discovery': ['src/http'],
  'src/dashboards': [],
  'src/operator': [],
  'src/staleness': ['src/model', 'src/runtime'],
  'src/template': ['src/model'],
  'src/rules': ['src/config', 'src/template'],
  'src/ruletest': ['src/promql', 'src/rules'],
  'src/alertmanager': ['src/http', 'src/template'],
  'src/pushgateway': ['src/cluster', 'src/remote', 'src/staleness'],
  'src/remote': ['src/disk', 'src/config', 'proto/gen'],
  'src/rpc': ['src/model', 'src/runtime', 'proto/gen'],
  'src/cluster': ['src/disk', 'src/rpc'],
  'src/query': ['src/promql', 'proto/gen'],
  'src/shards': [
    'src/cluster',
    'src/policy',
    'src/query',
    'src/remote',
    'src/runtime',
    'src/tracing',
    'src/tsdb',
  ],
  'src/ingest': ['src/shards'],
  'src/reads': ['src/shards'],
  'src/replication': ['src/ingest'],
  'src/remote_storage': ['src/promdata', 'src/scrape', 'src/shards'],
  'src/promdata': ['src/remote'],
  'src/migrate': ['src/backup', 'src/promdata', 'src/scrape', 'src/transfer'],
  'src/transfer': ['src/ingest'],
  'src/backup': ['src/http', 'src/transfer'],
  'src/alerting': ['src/alertmanager', 'src/cluster', 'src/rules'],
  'src/actors': [
    'src/alerting',
    'src/discovery',
    'src/reads',
    'src/remote_storage',
    'src/replication',
    'src/scrape',
    'src/staleness',
    'src/tracing',
    'src/transfer',
  ],
  'src/api': ['src/config', 'src/model'],
  'src/web': ['src/api', 'src/config', 'src/dashboards'],
  'src/access': ['src/policy', 'src/web'],
  'src/exporters': ['src/discovery', 'src/web'],
  'src/drill': ['src/api', 'src/http', 'src/remote'],
  'src/compare': ['src/dashboards', 'src/http', 'src/promql', 'src/rules'],
  'src/node': ['src/access', 'src/actors', 'src/operator', 'src/pushgateway', 'src/web'],
  'src/cli': [
    'src/migrate',
    'src/compare',
    'src/drill',
    'src/backup',
    'src/exporters',
    'src/node',
    'src/ruletest',
  ],
};

/**
 * Additional entry points, with re-exports like index.ts, for what the control thread needs from a module that runs
 * in workers. Through the index it would load hundreds of files that it never runs.
 */
export const extraEntryPoints: readonly string[] = [
  'src/promql/language.ts',
  'src/remote/settings.ts',
  'src/scrape/settings.ts',
];

/** Folders whose code is a function of its arguments: no I/O, clock, timers or randomness of their own. */
export const pureFolders: readonly string[] = [
  'src/cluster/gossip',
  'src/cluster/ring',
  'src/cluster/raft',
  'src/cluster/control',
  'src/dashboards',
];

/** Folders where only `src/base` may touch the clock, timers and randomness directly. */
export const injectedTimeFolders: readonly string[] = [
  'src/model',
  'src/runtime',
  'src/tsdb',
  'src/promql',
  'src/http',
  'src/scrape',
  'src/discovery',
  'src/template',
  'src/rules',
  'src/alertmanager',
  'src/remote',
  'src/cluster',
  'src/config',
  'src/rpc',
  'src/query',
  'src/shards',
  'src/ingest',
  'src/reads',
  'src/replication',
  'src/remote_storage',
  'src/transfer',
  'src/alerting',
  'src/pushgateway',
  'src/staleness',
  'src/actors',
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
