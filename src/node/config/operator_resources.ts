/**
 * Keeps the node's configuration equal to its files plus the valid Prometheus Operator objects. Every node reads the
 * objects itself, as it does its files. Until it can, it uses those of a peer. Secrets never travel between nodes.
 */
import type { PeerLists } from '../../actors/index.ts';
import {
  KubernetesClient,
  kubernetesAccess,
  serviceAccountDirectory,
} from '../../collect/discovery/index.ts';
import { delay, errorText, Gauge, type Problem, Problems, type Timer } from '../../lib/base/index.ts';
import { digestOf } from '../../lib/config/index.ts';
import type { DashboardCatalog } from '../../server/web/index.ts';
import {
  type OperatorKind,
  operatorKinds,
  References,
  type SelectedObject,
  type SelectedObjects,
  type Translation,
  translate,
  watchDashboards,
  watchSelectedObjects,
  withLimits,
  withNamespaceLabel,
} from '../../services/kubernetes/index.ts';
import { engineFeatures } from '../flags/features.ts';
import type { NodeContext } from '../wiring/context.ts';
import { ruleFileChecks } from './config_files.ts';
import type { LoadedConfig } from './load_config.ts';
import { decodeObject, type ObjectConfig, rejectionReason, withObjects } from './object_config.ts';

/** Changes that arrive together, as from one `helm install`, are applied together. */
const batchMs = 500;
const referenceRefreshMs = 30_000;
const deadlineMs = 10_000;

interface Outcome {
  readonly kind: OperatorKind;
  /** The digest of the object's translation. The object is decoded again only when this changes. */
  readonly digest?: string;
  /** Absent if the object is invalid. */
  readonly config?: ObjectConfig;
  readonly problem?: Problem;
}

type Apply = (config: LoadedConfig) => Promise<void>;

export class OperatorResources {
  readonly #context: NodeContext;
  readonly #apply: Apply;
  readonly #stop = new AbortController();
  readonly #client: KubernetesClient;
  readonly #references: References;
  readonly #objects: SelectedObjects;
  readonly #gauge: Gauge<'kind' | 'state'>;
  #files: LoadedConfig | undefined;
  #outcomes: ReadonlyMap<string, Outcome> = new Map();
  #queue: Promise<void> = Promise.resolve();
  #batch: Timer | undefined;
  #refresh: Timer | undefined;
  #isLoaded = false;
  /** The objects that are offered to other nodes. */
  #accepted: readonly SelectedObject[] | undefined;
  #fromPeer: readonly SelectedObject[] | undefined;

  constructor(context: NodeContext, apply: Apply, dashboards: DashboardCatalog) {
    const { flags, discoveryDeps, registry } = context;
    const { signal } = this.#stop;
    this.#context = context;
    this.#apply = apply;
    this.#client = new KubernetesClient(kubernetesAccess(flags.kubernetesKubeconfig), discoveryDeps);
    this.#references = new References((path) =>
      this.#client.get(path, AbortSignal.any([signal, AbortSignal.timeout(deadlineMs)])),
    );
    this.#objects = watchSelectedObjects(flags, discoveryDeps, () => this.#onChange(), signal);
    if (flags.operatorDashboardSelector !== '') watchDashboards(flags, discoveryDeps, dashboards, signal);
    this.#gauge = new Gauge({
      name: 'torchring_operator_resources',
      help: 'Selected Prometheus Operator objects, by kind and whether they were accepted or rejected.',
      labelNames: ['kind', 'state'],
      registers: [registry],
    });
    Problems.of(registry).watch(() => [...this.#outcomes.values()].flatMap(({ problem }) => problem ?? []));
    this.#scheduleRefresh();
  }

  /** Whether a complete list of the objects has been applied. */
  get isLoaded(): boolean {
    return this.#isLoaded;
  }

  /** Waits a limited time for the objects, so that a restarted node does not take over shards without their jobs. */
  async waitForObjects(): Promise<void> {
    const { clock, log } = this.#context;
    const endMs = clock.monotonicMs() + deadlineMs;
    while (!this.#objects.isSynced() && clock.monotonicMs() < endMs) await delay(clock, 50);
    if (!this.#objects.isSynced()) {
      log.warn(
        {},
        'Failed to list the Prometheus Operator objects in time; using those of another node and retrying',
      );
    }
  }

  /** Offers the objects to the other nodes, and takes theirs if the API server has not responded. */
  share(lists: PeerLists): void {
    const { operatorNamespaces, operatorSelector, operatorNamespaceSelector, operatorExtraKinds } =
      this.#context.flags;
    const key = `operator/${digestOf([operatorNamespaces, operatorSelector, operatorNamespaceSelector, ...operatorExtraKinds])}`;
    const isWanted = (): boolean => this.#fromPeer === undefined && !this.#objects.isSynced();
    const take = (objects: SelectedObject[]): void => {
      this.#fromPeer = objects;
      this.#updateAfter(0, () => undefined);
    };
    lists.offer(key, () => this.#accepted, this.#stop.signal);
    void lists.fetch(key, { isWanted, take }, this.#stop.signal);
  }

  /** Applies newly loaded files together with the objects. If this rejects, the previous files stay in force. */
  applyFiles(files: LoadedConfig): Promise<void> {
    return this.#enqueue(() => this.#update(files));
  }

  async stop(): Promise<void> {
    this.#stop.abort();
    this.#batch?.cancel();
    this.#refresh?.cancel();
    await this.#queue;
    await this.#client.close();
  }

  #enqueue(step: () => Promise<void>): Promise<void> {
    const done = this.#queue.then(step);
    this.#queue = done.catch(() => undefined);
    return done;
  }

  #onChange(): void {
    this.#batch ??= this.#updateAfter(batchMs, () => {
      this.#batch = undefined;
    });
  }

  #scheduleRefresh(): void {
    this.#refresh = this.#updateAfter(referenceRefreshMs, () => {
      this.#references.expire();
      this.#scheduleRefresh();
    });
  }

  #updateAfter(delayMs: number, onStart: () => void): Timer {
    const { clock, log } = this.#context;
    const step = async (): Promise<void> => {
      if (this.#stop.signal.aborted) return;
      onStart();
      if (this.#files !== undefined) await this.#update(this.#files);
    };
    return clock.after(delayMs, () => {
      this.#enqueue(step).catch((error: unknown) =>
        log.error({ err: errorText(error) }, 'Failed to apply the Prometheus Operator objects; retrying'),
      );
    });
  }

  async #update(files: LoadedConfig): Promise<void> {
    const isSynced = this.#objects.isSynced();
    const fromPeer = isSynced ? undefined : this.#fromPeer;
    const objects = fromPeer ?? this.#objects.list();
    // Concurrently, so that a hanging API server costs one deadline in all.
    const translated = await Promise.all(
      objects.map(async (object) => ({ object, result: await this.#translate(object) })),
    );
    const outcomes = new Map<string, Outcome>();
    for (const { object, result } of translated) {
      outcomes.set(object.id, 'kind' in result ? result : await this.#decode(object, result, files));
    }
    if (this.#stop.signal.aborted) return;
    const [before, after] = [configsOf(this.#outcomes), configsOf(outcomes)];
    const isSame = before.length === after.length && before.every((config, i) => config === after[i]);
    // An object that a peer has accepted fails here if it needs a Secret.
    const isLoaded = isSynced || after.length === fromPeer?.length;
    if (files !== this.#files || !isSame || isLoaded !== this.#isLoaded)
      await this.#apply({ ...withObjects(files, after), isPartial: !isLoaded });
    this.#report(outcomes);
    this.#files = files;
    this.#outcomes = outcomes;
    this.#isLoaded = isLoaded;
    this.#accepted = isSynced ? objects.filter(({ id }) => outcomes.get(id)?.config !== undefined) : fromPeer;
  }

  async #translate(object: SelectedObject): Promise<Translation | Outcome> {
    const { flags } = this.#context;
    const { namespace } = object;
    try {
      if (object.kind === 'AlertmanagerConfig' && flags.alertmanagerConfigFile === '')
        throw new Error('the built-in Alertmanager is off; set --alertmanager.config.file');
      const translation = await translate(object.kind, object.spec, {
        ...object,
        kubeconfigFile: flags.kubernetesKubeconfig,
        matchesAllAlerts: flags.operatorMatcherStrategy === 'None',
        serviceAccountDirectory: flags.operatorServiceAccountNamespaces.includes(namespace)
          ? serviceAccountDirectory()
          : undefined,
        read: (kind, name) => this.#references.read(kind, namespace, name),
      });
      const label = flags.operatorEnforcedNamespaceLabel;
      if (label === '' || flags.operatorUnenforcedNamespaces.includes(namespace)) return translation;
      return withNamespaceLabel(translation, label, namespace, engineFeatures(flags.enableFeatures));
    } catch (error) {
      return rejected(object, error);
    }
  }

  async #decode(object: SelectedObject, translation: Translation, files: LoadedConfig): Promise<Outcome> {
    const { flags, clock } = this.#context;
    const { id, kind } = object;
    let digest = '';
    try {
      digest = digestOf(translation);
      const known = this.#outcomes.get(id);
      if (known?.digest === digest && files === this.#files) return known;
      // Lets gossip and Raft run between objects.
      await delay(clock, 0);
      const decoded = await decodeObject(
        id,
        translation,
        files.prometheus,
        ruleFileChecks(flags.enableFeatures),
      );
      const config = withLimits(decoded, flags.operatorEnforcedLimits);
      if (translation.ignoredFields.length === 0) return { kind, digest, config };
      const message = `${id} has fields without effect: ${translation.ignoredFields.join(', ')}`;
      return {
        kind,
        digest,
        config,
        problem: { code: 'operator_field_ignored', severity: 'warning', message },
      };
    } catch (error) {
      return { ...rejected(object, error), digest };
    }
  }

  #report(outcomes: ReadonlyMap<string, Outcome>): void {
    for (const kind of [...operatorKinds, ...this.#context.flags.operatorExtraKinds]) {
      for (const state of ['accepted', 'rejected']) this.#gauge.set({ kind, state }, 0);
    }
    for (const [id, { kind, config, problem }] of outcomes) {
      this.#gauge.inc({ kind, state: config === undefined ? 'rejected' : 'accepted' });
      if (problem !== undefined && problem.message !== this.#outcomes.get(id)?.problem?.message) {
        this.#context.log.warn({ code: problem.code }, problem.message);
      }
    }
  }
}

const configsOf = (outcomes: ReadonlyMap<string, Outcome>): ObjectConfig[] =>
  [...outcomes.values()].flatMap(({ config }) => config ?? []);

function rejected({ id, kind }: SelectedObject, error: unknown): Outcome {
  const message = `${id} is skipped: ${rejectionReason(error)}`;
  return { kind, problem: { code: 'operator_object_invalid', severity: 'warning', message } };
}
