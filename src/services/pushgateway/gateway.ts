/** The Pushgateway of one node: parses requests, forwards changes to the Raft leader and renders the local replica. */
import type { IncomingHttpHeaders } from 'node:http';
import { federateContentType, negotiateFederateFormat } from '../../formats/remote/settings.ts';
import { delay, errorText, Gate, inSlices, type OnRefusal } from '../../lib/base/index.ts';
import { parseDuration } from '../../lib/model/index.ts';
import type { Change } from './changes.ts';
import { Committer, type Outcome } from './committer.ts';
import { decompress } from './decompress.ts';
import { InconsistentPush, PushError } from './errors.ts';
import { renderExposition } from './exposition.ts';
import { decodeGroup, encodeGroup, type Group, keyOf, type LabelPairs, type StoredFamily } from './group.ts';
import type { PushLimits } from './group_index.ts';
import { parseGroupingKey } from './grouping_key.ts';
import { renderGroupsJson } from './groups_json.ts';
import { isDelimitedProtobuf, parseProtobuf } from './parse_protobuf.ts';
import { parseText } from './parse_text.ts';
import { Replica, type ReplicaDeps } from './replica.ts';
import { newPace, type Steps } from './steps.ts';
import { validateFamilies } from './validate.ts';

interface Deps extends ReplicaDeps {
  readonly limits: () => PushLimits;
  readonly onRefusal: OnRefusal;
  readonly bodyBytesMax: number;
  readonly ttlMs: () => number;
  /** Calls `committer.submit` on that node, at most once. */
  readonly submitTo: (nodeId: string, change: Change, term: number, deadlineMs: number) => Promise<Outcome>;
}

interface PushRequest {
  readonly path: string;
  readonly isReplace: boolean;
  readonly body: Buffer;
  readonly contentType: string;
  readonly encoding: string;
  readonly ttl: string | undefined;
  readonly consumer?: string | undefined;
}

const commitDeadlineMs = 15_000;
const retryMs = 100;

/** Parsing and rendering need much memory, so only two of each run at a time. */
function limiter(
  waitingMax: number,
  onFull: (consumer: string) => void,
): <T>(run: () => Promise<T>, consumer?: string) => Promise<T> {
  const whenFull = (consumer: string): Error => {
    onFull(consumer);
    return new PushError(503, 'too many concurrent requests, try again later');
  };
  const gate = new Gate({ max: 2, waitingMax, whenFull });
  return async (run, consumer) => {
    if (!gate.tryEnter(consumer)) await gate.enter(new AbortController().signal, consumer);
    return run().finally(() => gate.leave(consumer));
  };
}

function parseTtl(text: string): number {
  try {
    return parseDuration(text);
  } catch (error) {
    throw new PushError(400, `invalid parameter "ttl": ${errorText(error)}`);
  }
}

const encodePush = (labels: LabelPairs, families: StoredFamily[], { consumer }: PushRequest): string =>
  encodeGroup({ labels, families, pushedMs: 0, failedMs: 0, holder: consumer }).toString('base64');

/** The request methods reject with PushError. */
export class Gateway {
  readonly committer: Committer;
  readonly replica: Replica;
  readonly #deps: Deps;
  readonly #parsing = limiter(4_096, (consumer) => this.#deps.onRefusal('push_queue', consumer));
  readonly #rendering = limiter(64, (consumer) => this.#deps.onRefusal('push_read_queue', consumer));

  constructor(deps: Deps) {
    this.#deps = deps;
    this.committer = new Committer(deps);
    this.replica = new Replica(deps);
  }

  async push(request: PushRequest): Promise<void> {
    const limits = this.#deps.limits();
    const labels = parseGroupingKey(request.path);
    const ttlMs = request.ttl === undefined ? this.#deps.ttlMs() : parseTtl(request.ttl);
    const settings = { ttlMs, limits, holder: request.consumer };
    try {
      const group = await this.#parsing(() => this.#parse(request, labels), request.consumer);
      await this.#commit({ kind: request.isReplace ? 'replace' : 'merge', group, ...settings });
    } catch (error) {
      if (error instanceof InconsistentPush) {
        // The client needs the reason for the refusal, even if the failure cannot be recorded.
        await this.#commit({ kind: 'fail', group: encodePush(labels, [], request), ...settings }).catch(
          () => undefined,
        );
      }
      throw error;
    }
  }

  async #parse(request: PushRequest, labels: LabelPairs): Promise<string> {
    const pace = newPace(this.#deps.clock);
    const body = await decompress(request.body, request.encoding, this.#deps.bodyBytesMax, pace);
    const parse = isDelimitedProtobuf(request.contentType) ? parseProtobuf : parseText;
    const parsed = await inSlices(parse(body), pace);
    return encodePush(labels, await inSlices(validateFamilies(parsed, labels), pace), request);
  }

  async delete(path: string): Promise<void> {
    await this.#commit({ kind: 'delete', key: keyOf(parseGroupingKey(path)) });
  }

  /** Adds a stored group from a backup, unless the group exists. */
  async restore(backedUp: { group: string; expiresAtMs: number }): Promise<'added' | 'present' | 'expired'> {
    const { cluster, clock, limits } = this.#deps;
    const { expiresAtMs } = backedUp;
    if (!Number.isSafeInteger(expiresAtMs) || expiresAtMs <= clock.nowMs()) return 'expired';
    const group = decodeGroup(Buffer.from(backedUp.group, 'base64'));
    if ((cluster.raft.keyed('push').get(keyOf(group.labels))?.expiresAtMs ?? 0) > clock.nowMs())
      return 'present';
    // A group that cannot be rendered must not reach the Raft log.
    await this.#rendering(() => inSlices(renderGroupsJson([group]), newPace(clock)));
    await this.#commit({
      kind: 'restore',
      group: encodeGroup(group).toString('base64'),
      expiresAtMs,
      limits: limits(),
    });
    return 'added';
  }

  wipe(): Promise<void> {
    return this.#commit({ kind: 'wipe' });
  }

  async exposition(
    headers: IncomingHttpHeaders,
    onStale?: () => void,
  ): Promise<{ contentType: string; parts: Uint8Array[] }> {
    this.replica.jobs.noteRequest(headers);
    const format = negotiateFederateFormat(headers.accept ?? '');
    const parts = await this.#render((groups) => renderExposition(groups, format), onStale);
    return { contentType: federateContentType(format), parts };
  }

  groupsJson(onStale?: () => void): Promise<Uint8Array[]> {
    return this.#render(renderGroupsJson, onStale);
  }

  async #render(
    render: (groups: Iterable<Group>) => Steps<Uint8Array[]>,
    onStale?: () => void,
  ): Promise<Uint8Array[]> {
    const groups = await this.replica.read(onStale);
    return this.#rendering(() => inSlices(render(groups), newPace(this.#deps.clock)));
  }

  /** An attempt without a response could still arrive in its term, so it is repeated only in a later one. */
  async #commit(change: Change): Promise<void> {
    const { cluster, clock, submitTo } = this.#deps;
    const endMs = clock.monotonicMs() + commitDeadlineMs;
    let unansweredTerm = -1;
    for (let leftMs = commitDeadlineMs; leftMs > 0; leftMs = Math.floor(endMs - clock.monotonicMs())) {
      const [leader, term] = [cluster.raft.leader(), cluster.raft.term()];
      if (leader !== undefined && term > unansweredTerm) {
        const outcome = await submitTo(leader, change, term, leftMs).catch(() => undefined);
        if (outcome === undefined) unansweredTerm = term;
        else if (outcome.kind === 'committed') return;
        else if (outcome.kind === 'refused') throw new PushError(outcome.status, outcome.message);
      }
      await delay(clock, retryMs);
    }
    throw new PushError(
      503,
      'no quorum confirmed the change in time; it may or may not be applied, and can be sent again',
    );
  }
}
