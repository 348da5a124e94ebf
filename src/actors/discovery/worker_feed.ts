/** Sends one worker the changes of its targets, in pages. Changes that cancel out while they wait are not sent. */

import { type Clock, nextTurn } from '../../lib/base/index.ts';
import { callThread } from '../../lib/calls/index.ts';
import type { ActorRef } from '../../lib/runtime/index.ts';
import {
  pageTakenCall,
  type TargetsSync,
  type TargetsUpdate,
  type WorkerMessage,
} from '../worker/messages.ts';
import { discoveredLabels, type PlacedTarget } from './job_targets.ts';

/** Encoding a page must not delay gossip or Raft. */
const pageTargets = 250;
/** A removal is only a number, and until it arrives its target competes with the others. */
const pageRemovals = 2_000;

interface Unsent {
  readonly added: Set<PlacedTarget>;
  readonly removed: Set<number>;
}

interface Deps {
  readonly clock: Clock;
  /** Undefined while the worker restarts. It is then sent all of its targets again. */
  readonly worker: () => ActorRef<WorkerMessage> | undefined;
  readonly refusalOf: (job: string) => string;
  readonly sync: () => TargetsSync;
  readonly onError: (error: unknown) => void;
}

function takePage<T>(from: Set<T>, countMax: number): T[] {
  const page: T[] = [];
  for (const item of from) {
    from.delete(item);
    if (page.push(item) === countMax) break;
  }
  return page;
}

const isFullPage = (message: WorkerMessage): boolean =>
  message.type === 'targets' && message.update.added.length + message.update.removed.length >= pageTargets;

export class WorkerFeed {
  readonly #deps: Deps;
  readonly #unsent = new Map<string, Unsent>();
  #isSyncDue = false;
  #isSending = false;

  constructor(deps: Deps) {
    this.#deps = deps;
  }

  add(job: string, target: PlacedTarget): void {
    const { added, removed } = this.touch(job);
    removed.delete(target.id);
    added.add(target);
  }

  remove(job: string, target: PlacedTarget): void {
    const { added, removed } = this.touch(job);
    added.delete(target);
    removed.add(target.id);
  }

  /** Sends an update of the job even if no target has changed. */
  touch(job: string): Unsent {
    const unsent = this.#unsent.get(job) ?? { added: new Set(), removed: new Set() };
    this.#unsent.set(job, unsent);
    this.#start();
    return unsent;
  }

  forget(job: string): void {
    this.#unsent.delete(job);
  }

  /** Tells the worker, after the waiting changes, for which shards and jobs it has all targets. */
  sync(): void {
    this.#isSyncDue = true;
    this.#start();
  }

  #start(): void {
    if (this.#isSending) return;
    this.#isSending = true;
    void this.#sendAll();
  }

  async #sendAll(): Promise<void> {
    // The worker must get a new shard table first, to tell a target that has moved from one that is gone.
    await Promise.resolve();
    for (let message = this.#next(); message !== undefined; message = this.#next()) {
      const worker = this.#deps.worker();
      await worker?.tellWhenRoom(message).catch(this.#deps.onError);
      if (this.#unsent.size === 0) continue;
      // Otherwise writes, queries and shard tables would wait in the worker's mailbox behind all pages.
      if (worker !== undefined && isFullPage(message))
        await callThread(worker, pageTakenCall, undefined).catch(() => undefined);
      await nextTurn(this.#deps.clock);
    }
    this.#isSending = false;
  }

  #next(): WorkerMessage | undefined {
    const [first] = this.#unsent;
    if (first !== undefined) return { type: 'targets', update: this.#page(...first) };
    if (!this.#isSyncDue) return undefined;
    this.#isSyncDue = false;
    return { type: 'targetsSynced', sync: this.#deps.sync() };
  }

  /** Removals come last, so that a target whose discovered labels change is never without an entry. */
  #page(job: string, unsent: Unsent): TargetsUpdate {
    const page = takePage(unsent.added, pageTargets);
    const removed = unsent.added.size === 0 ? takePage(unsent.removed, pageRemovals) : [];
    // Jobs take turns, so that a huge one delays no other.
    this.#unsent.delete(job);
    if (unsent.added.size + unsent.removed.size > 0) this.#unsent.set(job, unsent);
    return {
      job,
      added: page.map((target) => ({
        id: target.id,
        labels: discoveredLabels(target).flat,
        isLocal: target.group.isLocal === true,
      })),
      removed,
      refusal: this.#deps.refusalOf(job),
    };
  }
}
