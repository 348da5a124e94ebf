/**
 * Runs a discovery section on one node for the whole cluster. Each node that has the section sends the version of the
 * targets that it knows, and gets a response when there is a newer one. Mailbox: the default bound, one message per
 * node at a time. There is no response before the mechanism's first result, so that a move of the actor does not drop
 * targets.
 */

import type { Discovery, TargetGroup } from '../../collect/discovery/index.ts';
import { CodedError } from '../../lib/base/index.ts';
import type { ActorContext, ActorProps, Behavior, ReplyTo } from '../../lib/runtime/index.ts';
import { actorErrorCodes } from '../../storage/shards/index.ts';
import type { GroupMessage, GroupsDelta } from '../worker/messages.ts';
import { deltaPage } from './group_delta.ts';
import { sameGroups, updatedMessages } from './group_messages.ts';

/** The longest time that a follower waits for an update. */
export const holdMs = 20_000;
/** Without followers the actor ends after this. */
const idleMs = 3 * holdMs;
/** A follower that is further behind gets the whole list again. */
const versionsKept = 8;

export interface FollowResponse {
  /** The version of the targets; empty if nothing has changed. */
  readonly version: string;
  readonly groups: readonly GroupMessage[];
  /** Replaces `groups` for a follower that sent a cursor. */
  readonly delta?: GroupsDelta;
}

/** Where a paged transfer continues. The version is empty when none is in progress. */
export interface Cursor {
  readonly version: string;
  readonly offset: number;
}

interface Follow {
  readonly type: 'follow';
  /** The version that the follower has, empty at first. */
  readonly known: string;
  readonly cursor: Cursor;
  readonly replyTo: ReplyTo<FollowResponse>;
}

export type SharedDiscoveryMessage =
  | { readonly type: 'published'; readonly groups: readonly TargetGroup[] }
  | { readonly type: 'failed'; readonly error: unknown }
  | Follow
  /** Responds to all followers that have waited for `holdMs`. */
  | { readonly type: 'release' }
  | { readonly type: 'idle' };

interface Waiting extends Follow {
  readonly sinceMs: number;
}

const noNews: FollowResponse = { version: '', groups: [] };

class SharedDiscoveryBehavior implements Behavior<SharedDiscoveryMessage> {
  /** Undefined: this node is not configured for it, or not yet. */
  readonly #discovery: Discovery | undefined;
  /** Unique to this start of the actor, across all nodes. */
  readonly #life: string;
  readonly #versions = new Map<string, readonly GroupMessage[]>();
  /** Followers mostly request the same pages, which are computed once for each update. */
  readonly #pages = new Map<string, FollowResponse>();
  #count = 0;
  #current: FollowResponse | undefined;
  #waiting: Waiting[] = [];

  constructor(discovery: Discovery | undefined, life: string) {
    this.#discovery = discovery;
    this.#life = life;
  }

  started(context: ActorContext<SharedDiscoveryMessage>): void {
    this.#discovery
      ?.start((groups) => void context.self.tell({ type: 'published', groups }), context.signal)
      .catch((error: unknown) => context.self.tell({ type: 'failed', error }));
    context.startTimer('idle', idleMs, { type: 'idle' });
  }

  async receive(
    message: SharedDiscoveryMessage,
    context: ActorContext<SharedDiscoveryMessage>,
  ): Promise<void> {
    switch (message.type) {
      case 'published':
        this.#publish(await updatedMessages(message.groups, this.#current?.groups, context.clock));
        break;
      case 'failed':
        throw message.error;
      case 'follow':
        this.#follow(message, context);
        break;
      case 'release':
        this.#release(context);
        break;
      case 'idle':
        context.stopSelf();
        break;
    }
  }

  #publish(groups: readonly GroupMessage[]): void {
    // Most refreshes return the previous result.
    if (this.#current !== undefined && sameGroups(this.#current.groups, groups)) return;
    this.#current = { version: `${this.#life}/${++this.#count}`, groups };
    this.#pages.clear();
    this.#versions.set(this.#current.version, groups);
    this.#versions.delete(`${this.#life}/${this.#count - versionsKept}`);
    for (const follow of this.#waiting) follow.replyTo.ok(this.#answer(follow, this.#current));
    this.#waiting = [];
  }

  #answer({ known, cursor }: Follow, current: FollowResponse): FollowResponse {
    const base = this.#versions.get(known);
    const resumed = this.#versions.get(cursor.version);
    const [version, offset] = resumed === undefined ? [current.version, 0] : [cursor.version, cursor.offset];
    const key = `${base === undefined ? '' : known} ${version} ${offset}`;
    const page = this.#pages.get(key) ?? {
      version,
      groups: [],
      delta: deltaPage(base ?? [], resumed ?? current.groups, offset),
    };
    this.#pages.set(key, page);
    return page;
  }

  #follow(follow: Follow, context: ActorContext<SharedDiscoveryMessage>): void {
    const { known, replyTo } = follow;
    if (this.#discovery === undefined) {
      replyTo.fail(
        new CodedError(actorErrorCodes.notConfigured, 'the node is not configured for this discovery'),
      );
      context.stopSelf();
      return;
    }
    context.startTimer('idle', idleMs, { type: 'idle' });
    if (this.#current !== undefined && this.#current.version !== known) {
      replyTo.ok(this.#answer(follow, this.#current));
      return;
    }
    this.#waiting.push({ ...follow, sinceMs: context.clock.monotonicMs() });
    if (this.#waiting.length === 1) context.startTimer('release', holdMs, { type: 'release' });
  }

  #release(context: ActorContext<SharedDiscoveryMessage>): void {
    const nowMs = context.clock.monotonicMs();
    const isDue = ({ sinceMs }: Waiting): boolean => sinceMs + holdMs <= nowMs;
    for (const { replyTo } of this.#waiting.filter(isDue)) replyTo.ok(noNews);
    this.#waiting = this.#waiting.filter((waiting) => !isDue(waiting));
    const [oldest] = this.#waiting;
    if (oldest !== undefined)
      context.startTimer('release', oldest.sinceMs + holdMs - nowMs, { type: 'release' });
  }
}

/** `makeDiscovery` is called at every start of the actor. `makeLife` returns an ID that is unique in the cluster. */
export function sharedDiscoveryProps(
  makeDiscovery: () => Discovery | undefined,
  makeLife: () => string,
): Omit<ActorProps<SharedDiscoveryMessage>, 'kind'> {
  return {
    create: () => new SharedDiscoveryBehavior(makeDiscovery(), makeLife()),
    supervision: { restartsMax: 100 },
  };
}
