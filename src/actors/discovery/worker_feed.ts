/** Sends the targets of each job to one worker: a short list whole, a long one as pages of changes. */
import { type Clock, delay } from '../../base/index.ts';
import type { ActorRef } from '../../runtime/index.ts';
import type { GroupMessage, WorkerMessage } from '../worker/messages.ts';
import { deltaPage } from './group_delta.ts';

const wholeGroupsMax = 16;

export class WorkerFeed {
  readonly #worker: ActorRef<WorkerMessage>;
  readonly #clock: Clock;
  /** By job, the list that the worker applies the next delta to. */
  readonly #bases = new Map<string, readonly GroupMessage[]>();
  /** By job, the newest list, while a transfer is in progress. */
  readonly #newest = new Map<string, { readonly groups: readonly GroupMessage[] }>();

  constructor(worker: ActorRef<WorkerMessage>, clock: Clock) {
    this.#worker = worker;
    this.#clock = clock;
  }

  /** Lists that are superseded during a transfer are skipped. */
  async send(job: string, groups: readonly GroupMessage[]): Promise<void> {
    const isBusy = this.#newest.has(job);
    this.#newest.set(job, { groups });
    if (isBusy) return;
    try {
      for (let list = this.#newest.get(job); list !== undefined; ) {
        await this.#transfer(job, list.groups);
        list = this.#newest.get(job) === list ? undefined : this.#newest.get(job);
      }
    } catch (error) {
      this.#bases.delete(job);
      throw error;
    } finally {
      this.#newest.delete(job);
    }
  }

  /** Whether the worker keeps a list for this job's deltas. Sending an empty list releases it. */
  hasBase(job: string): boolean {
    return this.#bases.has(job);
  }

  /** The worker has restarted, and has no lists. */
  reset(): void {
    this.#bases.clear();
  }

  async #transfer(job: string, groups: readonly GroupMessage[]): Promise<void> {
    if (groups.length <= wholeGroupsMax) {
      this.#bases.delete(job);
      await this.#worker.tellWhenRoom({ type: 'groups', job, groups });
      return;
    }
    const base = this.#bases.get(job) ?? [];
    this.#bases.set(job, groups);
    for (let offset = 0; offset < groups.length; ) {
      if (offset > 0) await delay(this.#clock, 0);
      const delta = deltaPage(base, groups, offset);
      await this.#worker.tellWhenRoom({ type: 'groupsDelta', job, delta });
      offset = delta.end;
    }
  }
}
