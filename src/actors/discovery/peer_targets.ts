/**
 * Adds to the targets of `file_sd_configs` those that other nodes' files list, so that a target is scraped whichever node
 * owns it. Nodes exchange digests when a list changes, and fetch only the lists that differ from their own.
 */
import { resolve } from 'node:path';
import { type TargetGroup, unreadGroup } from '../../collect/discovery/index.ts';
import { type Clock, inSlices, Pace, type Steps, type Timer } from '../../lib/base/index.ts';
import { type Calls, type ControlCall, controlCall } from '../../lib/calls/index.ts';
import type { GroupMessage } from '../worker/messages.ts';
import type { CreateDiscovery } from './discovery_manager.ts';
import { compactGroup, groupMessages, targetGroup } from './group_messages.ts';
import type { PeerLists } from './peer_lists.ts';
import { addedSteps, digestSteps, knownDigest } from './target_union.ts';

/** Files that are written on all machines at once are the same again by then. */
const exchangeDelayMs = 500;
const retryMs = 5_000;
/** A difference that lasts this long is reported. */
const differenceToleranceMs = 20_000;
const neverAborted = new AbortController().signal;
/** Keeps a job incomplete, so that no series of a target that only others list is marked stale. */
const unknownLists = unreadGroup('other nodes');

type Groups = readonly TargetGroup[];

interface Digests {
  readonly node: string;
  readonly byKey: Readonly<Record<string, string>>;
}

const exchangeCall: ControlCall<Digests, Digests> = controlCall('targetFiles');

interface PeerList {
  /** Undefined while the node is down. */
  readonly digest: string | undefined;
  readonly groups: Groups;
  /** This node's list when it last heard of the peer's. */
  readonly ownThen: Groups;
}

interface Section {
  readonly files: readonly string[];
  readonly publish: (groups: Groups) => void;
  readonly peers: Map<string, PeerList>;
  own: Groups;
  /** Whether all nodes that are up have been asked for their lists. */
  isExchanged: boolean;
  /** The own list has changed. The peers' lists probably have too, so it is merged with them after the next exchange. */
  awaitsPeers: boolean;
  differsSinceMs: number | undefined;
}

interface Deps {
  readonly nodeId: string;
  readonly calls: Calls;
  readonly clock: Clock;
  readonly lists: Pick<PeerLists, 'offer' | 'fetchFrom'>;
  /** The directory of prometheus.yml, which may be another on each node. */
  readonly directory: string;
  /** The other nodes with data, and whether each is up. Undefined until this node has joined the cluster. */
  readonly peers: () => ReadonlyMap<string, boolean> | undefined;
}

export class PeerTargets {
  readonly #deps: Deps;
  readonly #sections = new Map<string, Section>();
  /** The nodes that have this node's present digests. */
  readonly #told = new Set<string>();
  /** Lists change one step at a time. */
  #queue: Promise<unknown> = Promise.resolve();
  #exchanging: Promise<void> = Promise.resolve();
  #timer: Timer | undefined;
  #timerMs = 0;
  #isStopped = false;

  constructor(deps: Deps) {
    this.#deps = deps;
    deps.calls.handle(exchangeCall, (theirs) => {
      void this.#learn(theirs).then((isDone) => isDone || this.#askAgain(theirs.node));
      return this.#digests();
    });
  }

  wrap(create: CreateDiscovery): CreateDiscovery {
    return (config, deps) => {
      const discovery = create(config, deps);
      if (discovery === undefined || config.mechanism !== 'file') return discovery;
      const prefix = `${resolve(this.#deps.directory)}/`;
      const files = (config as typeof config & { files: readonly string[] }).files
        .map((path) => resolve(path))
        .map((path) => (path.startsWith(prefix) ? path.slice(prefix.length) : path));
      const key = `targetFiles/${JSON.stringify({ ...config, files })}`;
      return {
        start: (publish, signal) => {
          const section: Section = {
            files,
            publish,
            peers: new Map(),
            own: [],
            isExchanged: false,
            awaitsPeers: false,
            differsSinceMs: undefined,
          };
          this.#deps.lists.offer(key, () => groupMessages(section.own), signal);
          signal.addEventListener(
            'abort',
            () => this.#sections.get(key) === section && this.#sections.delete(key),
          );
          return discovery.start((own) => signal.aborted || this.#setOwn(key, section, own), signal);
        },
      };
    };
  }

  /** Call when the members may have changed. */
  followMembers(): void {
    const peers = this.#sections.size > 0 ? this.#deps.peers() : undefined;
    if (peers === undefined) return;
    for (const node of this.#told) if (peers.get(node) !== true) this.#told.delete(node);
    for (const section of this.#sections.values())
      for (const [node, { digest }] of section.peers)
        if (!peers.has(node) || (!peers.get(node) && digest !== undefined)) void this.#lose(section, node);
    const isNew = this.#sections.values().some(({ isExchanged }) => !isExchanged);
    if (isNew || this.#untold().length > 0) this.#plan(isNew ? 0 : exchangeDelayMs);
  }

  /** The lists that have differed for a while: their files, and the nodes grouped by their list. */
  differences(): { files: readonly string[]; nodes: string[][] }[] {
    const { clock, nodeId } = this.#deps;
    return [...this.#sections.values()].flatMap(({ files, own, peers, differsSinceMs }) => {
      if (differsSinceMs === undefined || clock.monotonicMs() - differsSinceMs < differenceToleranceMs)
        return [];
      const lists = [[nodeId, { digest: knownDigest(own) }] as const, ...peers].filter(
        ([, { digest }]) => digest,
      );
      const groups = Map.groupBy(lists, ([, { digest }]) => digest).values();
      return { files, nodes: Array.from(groups, (same) => same.map(([node]) => node).sort()) };
    });
  }

  stop(): void {
    this.#isStopped = true;
    this.#timer?.cancel();
  }

  #setOwn(key: string, section: Section, own: Groups): void {
    if (own === section.own) return;
    section.own = own;
    section.isExchanged ||= this.#deps.peers()?.size === 0;
    this.#sections.set(key, section);
    this.#told.clear();
    section.awaitsPeers = section.peers.size > 0;
    if (section.awaitsPeers) this.#plan(exchangeDelayMs);
    else section.publish(section.isExchanged ? own : [...own, unknownLists]);
    this.followMembers();
  }

  #untold(): string[] {
    return [...(this.#deps.peers() ?? [])].flatMap(([node, isUp]) =>
      isUp && !this.#told.has(node) ? node : [],
    );
  }

  #askAgain(node: string): void {
    this.#told.delete(node);
    this.#plan(retryMs);
  }

  #plan(delayMs: number): void {
    const { clock } = this.#deps;
    const atMs = clock.monotonicMs() + delayMs;
    if (this.#isStopped || (this.#timer !== undefined && this.#timerMs <= atMs)) return;
    this.#timer?.cancel();
    this.#timerMs = atMs;
    this.#timer = clock.after(delayMs, () => {
      this.#timer = undefined;
      void this.#exchange();
    });
  }

  async #exchange(): Promise<void> {
    const nodes = this.#untold();
    const due = [...this.#sections.values()]
      .filter(({ isExchanged, awaitsPeers }) => !isExchanged || awaitsPeers)
      .map((section) => [section, section.own] as const);
    for (const node of nodes) this.#told.add(node);
    const own = nodes.length > 0 ? await this.#digests() : undefined;
    const exchanges = nodes.map(async (node) => {
      const theirs = await this.#deps.calls.node(node, exchangeCall, own as Digests).catch(() => undefined);
      if (theirs === undefined || !(await this.#learn(theirs))) this.#askAgain(node);
    });
    // An exchange that began earlier may still bring lists.
    this.#exchanging = Promise.all([this.#exchanging, ...exchanges]).then(() => undefined);
    await this.#exchanging;
    for (const [section, toldOwn] of due) {
      section.isExchanged = true;
      if (section.own === toldOwn) section.awaitsPeers = false;
      void this.#enqueue(() => this.#merge(section));
    }
  }

  async #digests(): Promise<Digests> {
    const byKey: Record<string, string> = {};
    for (const [key, { own }] of [...this.#sections]) byKey[key] = await this.#paced(digestSteps(own));
    return { node: this.#deps.nodeId, byKey };
  }

  /** Resolves with whether this node has all of the peer's lists. A key that the peer lacks says nothing: it may be starting. */
  #learn({ node, byKey }: Digests): Promise<boolean> {
    return this.#enqueue(async () => {
      let isDone = true;
      for (const [key, section] of [...this.#sections]) {
        const [digest, { own, peers }] = [byKey[key], section];
        if (digest === undefined) continue;
        const isOwn = digest === (await this.#paced(digestSteps(own)));
        const known = isOwn ? own : peers.values().find((list) => list.digest === digest)?.groups;
        const groups = known ?? (await this.#fetch(node, key, () => knownDigest(section.own) !== digest));
        if (groups === undefined) isDone = false;
        else {
          // The peer's list may have changed again.
          const list = { digest: await this.#paced(digestSteps(groups)), groups, ownThen: own };
          const isNew = list.digest !== peers.get(node)?.digest;
          peers.set(node, list);
          if (isNew && !section.awaitsPeers) await this.#merge(section);
        }
      }
      return isDone;
    });
  }

  /** The fetch ends early if `isWanted` turns false, as when this node has read the same list from its own file. */
  async #fetch(node: string, key: string, isWanted: () => boolean): Promise<Groups | undefined> {
    const goesOn = (): boolean => !this.#isStopped && isWanted();
    const list = await this.#deps.lists.fetchFrom(node, key, goesOn).catch(() => undefined);
    return (list as GroupMessage[] | undefined)?.map((group) =>
      targetGroup(compactGroup({ ...group, source: `${node}:${group.source}` })),
    );
  }

  /** Of a node that is down, only the targets stay that this node lacked. The others can then still be removed. */
  #lose(section: Section, node: string): Promise<void> {
    return this.#enqueue(async () => {
      const [list, isUp] = [section.peers.get(node), this.#deps.peers()?.get(node)];
      if (list === undefined || isUp === true) return;
      if (isUp === undefined) section.peers.delete(node);
      else {
        const groups = await this.#paced(addedSteps(list.ownThen, [list.groups]));
        section.peers.set(node, { digest: undefined, groups, ownThen: [] });
      }
      await this.#merge(section);
    });
  }

  async #merge(section: Section): Promise<void> {
    const { own, peers } = section;
    const digest = peers.size > 0 ? await this.#paced(digestSteps(own)) : '';
    const others = [...peers]
      .filter(([, list]) => list.digest !== digest)
      .sort(([a], [b]) => (a < b ? -1 : 1));
    const isDifferent = others.some(([, list]) => list.digest !== undefined);
    section.differsSinceMs = isDifferent
      ? (section.differsSinceMs ?? this.#deps.clock.monotonicMs())
      : undefined;
    const added = await this.#paced(
      addedSteps(
        own,
        others.map(([, { groups }]) => groups),
      ),
    );
    if (!section.isExchanged) added.push(unknownLists);
    if (own === section.own && this.#sections.values().some((one) => one === section))
      section.publish(added.length === 0 ? own : [...own, ...added]);
  }

  #enqueue<T>(step: () => Promise<T>): Promise<T> {
    const done = this.#queue.then(step);
    this.#queue = done.catch(() => undefined);
    return done;
  }

  #paced<T>(steps: Steps<T>): Promise<T> {
    return inSlices(steps, new Pace(this.#deps.clock, neverAborted));
  }
}
