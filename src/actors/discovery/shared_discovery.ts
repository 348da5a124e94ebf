/**
 * Runs discovery against a server once for the whole cluster. The section's actor runs on the node that owns its key,
 * and every node follows that actor. The last known targets stay while it does not respond. A node that gets no
 * response for a long time queries the server itself until it gets one again.
 */
import { createHash } from 'node:crypto';
import type { ShardTable } from '../../cluster/index.ts';
import {
  createDiscovery,
  type Discovery,
  type DiscoveryDeps,
  discoveryScope,
  type Publish,
} from '../../collect/discovery/index.ts';
import { errorText, pause, type Timer } from '../../lib/base/index.ts';
import type { ActorSystem, NodeLink, VirtualActors } from '../../lib/runtime/index.ts';
import { KeyPlacement } from '../../storage/shards/index.ts';
import { jsonMessages } from '../json_messages.ts';
import type { CreateDiscovery } from './discovery_manager.ts';
import { DeltaReceiver } from './group_delta.ts';
import { targetGroup } from './group_messages.ts';
import { MachineTargets } from './machine_targets.ts';
import {
  type Cursor,
  type FollowResponse,
  holdMs,
  type SharedDiscoveryMessage,
  sharedDiscoveryProps,
} from './shared_discovery_actor.ts';

const followDeadlineMs = holdMs + 5_000;
const retryMs = 1_000;
/** Time without a response after which a node runs discovery itself. Longer than a failover. */
const aloneAfterMs = 30_000;

const noTransfer: Cursor = { version: '', offset: 0 };

const digest = (text: string): string => createHash('sha256').update(text).digest('hex');

type Section = Parameters<CreateDiscovery>[0];

export class SharedDiscoveries {
  readonly #deps: DiscoveryDeps;
  readonly #createOwn: CreateDiscovery;
  readonly #virtual: VirtualActors<SharedDiscoveryMessage>;
  /** A key with an affinity is placed by that prefix alone. */
  readonly #placement = new KeyPlacement((key) => key.replace(/-.*/, ''));
  readonly #machine = new MachineTargets();
  /** The sections that this node follows, with their number of followers, by key. */
  readonly #sections = new Map<string, { readonly section: Section; followers: number }>();
  #lives = 0;

  constructor(
    system: ActorSystem,
    link: NodeLink,
    deps: DiscoveryDeps,
    createOwn: CreateDiscovery = createDiscovery,
  ) {
    this.#deps = deps;
    this.#createOwn = createOwn;
    const startedMs = deps.clock.nowMs();
    this.#virtual = system.virtual<SharedDiscoveryMessage>({
      kind: 'shared_discovery',
      props: (key) =>
        sharedDiscoveryProps(
          () => this.#make(key),
          () => `${link.selfNodeId}/${startedMs}/${++this.#lives}`,
        ),
      selfNodeId: link.selfNodeId,
      link,
      codec: jsonMessages<SharedDiscoveryMessage>(['follow']),
      ...this.#placement.options,
    });
  }

  setTable(table: ShardTable): void {
    this.#placement.setTable(table);
    this.#machine.setTable(table);
    this.#virtual
      .placementChanged()
      .catch((error: unknown) =>
        this.#deps.log.error({ err: errorText(error) }, 'Failed to move service discovery to another node'),
      );
  }

  /** As createDiscovery. */
  readonly create: CreateDiscovery = (section, deps) => {
    const own = this.#createOwn(section, deps);
    const { kind } = discoveryScope(section);
    if (own === undefined || kind === 'everyNode') return own;
    if (kind === 'machine') return this.#machine.wrap(own);
    return { start: (publish, signal) => this.#follow(section, own, publish, signal) };
  };

  /** Sections may contain secrets, so the key is a hash. */
  #keyOf(section: Section): string {
    const scope = discoveryScope(section);
    const prefix = scope.kind === 'cluster' && scope.affinity ? `${digest(scope.affinity).slice(0, 8)}-` : '';
    return prefix + digest(JSON.stringify(section));
  }

  #make(key: string): Discovery | undefined {
    const section = this.#sections.get(key)?.section;
    return section === undefined ? undefined : this.#createOwn(section, this.#deps);
  }

  async #follow(section: Section, own: Discovery, publish: Publish, signal: AbortSignal): Promise<void> {
    const key = this.#keyOf(section);
    const entry = this.#sections.get(key) ?? { section, followers: 0 };
    this.#sections.set(key, entry);
    entry.followers++;
    const standIn = new StandIn(own, publish, signal, this.#deps);
    const receiver = new DeltaReceiver();
    let known = '';
    let cursor = noTransfer;
    while (!signal.aborted) {
      standIn.arm();
      try {
        const response = await this.#ask(key, known, cursor, signal);
        standIn.relieve();
        if (response.version === '') continue;
        const { version, delta } = response;
        const groups = delta === undefined ? response.groups : receiver.receive(delta);
        cursor = delta !== undefined && delta.end < delta.total ? { version, offset: delta.end } : noTransfer;
        if (groups === undefined) continue;
        known = version;
        publish(groups.map(targetGroup));
      } catch (error) {
        if (signal.aborted) break;
        this.#deps.log.debug(
          { err: errorText(error) },
          'The node that runs service discovery is not responding',
        );
        await pause(this.#deps.clock, retryMs, signal);
      }
    }
    standIn.relieve();
    if (--entry.followers === 0) this.#sections.delete(key);
  }

  /** Rejects at once when the signal is aborted. */
  #ask(key: string, known: string, cursor: Cursor, signal: AbortSignal): Promise<FollowResponse> {
    return new Promise((resolve, reject) => {
      const onAbort = (): void => reject(signal.reason);
      signal.addEventListener('abort', onAbort, { once: true });
      this.#virtual
        .ref(key)
        .ask<FollowResponse>((replyTo) => ({ type: 'follow', known, cursor, replyTo }), followDeadlineMs)
        .then(resolve, reject)
        .finally(() => signal.removeEventListener('abort', onAbort));
    });
  }
}

/** Runs the mechanism on this node while the shared actor does not respond. */
class StandIn {
  readonly #discovery: Discovery;
  readonly #publish: Publish;
  readonly #signal: AbortSignal;
  readonly #deps: DiscoveryDeps;
  #timer: Timer | undefined;
  #running: AbortController | undefined;

  constructor(discovery: Discovery, publish: Publish, signal: AbortSignal, deps: DiscoveryDeps) {
    this.#discovery = discovery;
    this.#publish = publish;
    this.#signal = signal;
    this.#deps = deps;
  }

  arm(): void {
    if (this.#timer !== undefined || this.#running !== undefined) return;
    this.#timer = this.#deps.clock.after(aloneAfterMs, () => this.#start());
  }

  relieve(): void {
    this.#timer?.cancel();
    this.#timer = undefined;
    this.#running?.abort();
    this.#running = undefined;
  }

  #start(): void {
    this.#timer = undefined;
    const running = new AbortController();
    this.#running = running;
    this.#deps.log.warn('No node is running this service discovery; running it locally');
    this.#discovery
      .start(this.#publish, AbortSignal.any([running.signal, this.#signal]))
      .catch((error: unknown) => this.#deps.log.error({ err: errorText(error) }, 'Service discovery failed'));
  }
}
