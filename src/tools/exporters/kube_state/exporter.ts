/** The state of Kubernetes objects, under the names of kube-state-metrics. */

import {
  createDiscoveryMetrics,
  kubernetesAccess,
  type WatchedObjects,
  watchKubernetes,
} from '../../../collect/discovery/index.ts';
import { type Logger, Registry, silentLogger, systemClock, systemRandom } from '../../../lib/base/index.ts';
import { type Exporter, HttpError } from '../exporter.ts';
import { Exposition } from '../exposition.ts';
import type { Flags } from '../flags.ts';
import { parseAllowlist } from './label_allowlist.ts';
import { type RenderedObject, Renderer } from './renderer.ts';
import { resources } from './resources.ts';

interface Collection {
  readonly plural: string;
  readonly renderer: Renderer;
  readonly watch: WatchedObjects<RenderedObject>;
}

const plurals = Object.keys(resources);

function parseResources(text: string): string[] {
  const names = text.split(',');
  const unknown = names.find((name) => !plurals.includes(name));
  if (unknown === undefined) return names;
  throw new Error(`unknown resource "${unknown}"; choose from ${plurals.join(', ')}`);
}

function watchAll(flags: Flags, log: Logger, version: string, signal: AbortSignal): Collection[] {
  const selected = flags.parsed('resources', parseResources);
  const allowlist = flags.parsed('metric-labels-allowlist', (text) => parseAllowlist(text, plurals));
  const kubeconfig = flags.text('kubeconfig');
  if (kubeconfig === '' && !process.env['KUBERNETES_SERVICE_HOST'])
    throw new Error('--kubeconfig is required outside a Kubernetes pod');
  const access = kubernetesAccess(kubeconfig);
  const metrics = createDiscoveryMetrics(new Registry());
  // The watch's own log messages are about service discovery.
  const deps = { clock: systemClock, random: systemRandom(), log: silentLogger, version, metrics };
  const entries = Object.entries(resources).filter(([plural]) => selected.includes(plural));
  return entries.map(([plural, resource]) => {
    const { apiVersion, isMetadataOnly = false } = resource;
    const renderer = new Renderer(resource, allowlist.get(plural) ?? allowlist.get('*') ?? []);
    const onChange = (key: string | undefined): void => {
      if (key === undefined && watch.error !== undefined)
        log.error({ resource: plural, err: watch.error }, 'Failed to list or watch objects; retrying');
    };
    const watch: Collection['watch'] = watchKubernetes(
      access,
      { apiVersion, plural, isMetadataOnly, compact: (object) => renderer.render(object) },
      deps,
      onChange,
      signal,
    );
    return { plural, renderer, watch };
  });
}

/** A partial response would look like a cluster without those objects, and resolve their alerts. */
function requireComplete(collections: readonly Collection[]): void {
  const missing = collections.filter(({ watch }) => !watch.isSynced);
  const reasons = missing.map(({ plural, watch }) => `${plural}: ${watch.error ?? 'still being listed'}`);
  if (reasons.length > 0) throw new HttpError(503, reasons.join('\n'));
}

function ownMetrics(collections: readonly Collection[]): Exposition {
  const out = new Exposition();
  out.set('kube_state_metrics_total_shards', 'The number of exporters that share the objects.', 1);
  out.set('kube_state_metrics_shard_ordinal', 'The index of this exporter.', 0, { shard_ordinal: '0' });
  for (const { plural: resource, watch } of collections) {
    const isStale = Number(watch.error !== undefined);
    out.set('torchring_kube_state_stale', 'Whether the watch of a resource is failing.', isStale, {
      resource,
    });
    for (const [verb, results] of Object.entries(watch.requests)) {
      for (const [result, count] of Object.entries(results))
        out.set(`kube_state_metrics_${verb}_total`, `Attempts to ${verb} a resource.`, count, {
          resource,
          result,
        });
    }
  }
  return out;
}

export const kubeStateExporter: Exporter = {
  name: 'kube_state_metrics',
  port: 8080,
  flags: {
    kubeconfig: ['', "Kubeconfig file. Defaults to the pod's service account."],
    resources: [plurals.join(','), 'Resources to export, separated by commas.'],
    'metric-labels-allowlist': [
      '',
      'Kubernetes labels for the kube_*_labels metrics, as in pods=[app,team],nodes=[*].',
    ],
  },
  create(flags, log, version) {
    const stop = new AbortController();
    const collections = watchAll(flags, log, version, stop.signal);
    return {
      async collect() {
        requireComplete(collections);
        return ownMetrics(collections);
      },
      *stream() {
        for (const { renderer, watch } of collections)
          yield* renderer.exposition([...watch.objects.values()]);
      },
      close: () => stop.abort(),
    };
  },
};
