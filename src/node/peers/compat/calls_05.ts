/** Translates between calls and the reports, admin requests and actor messages of release 0.5.0. */
import { jsonMessages } from '../../../actors/index.ts';
import { CodedError, errorText } from '../../../lib/base/index.ts';
import { type Calls, fromJson, type SentCall, toJson } from '../../../lib/calls/index.ts';
import type { ChannelRequest } from '../../../lib/rpc/index.ts';
import { type ActorSystem, type NodeLink, type ReplyTo, settle } from '../../../lib/runtime/index.ts';

/** A report has the name and the results of its call. The scope is a field of its request. */
const workerReports =
  /^(targets|metadata|targetMetadata|cardinality|problems|bucket|retention|scrub|startScrub|senders|refusedSeries|seriesQuotas|seriesGroups|moves|rules|queries)$/;
const controlReports =
  /^(clock|splitCapacity|callers|cancelQuery|committedSplits|metricUse|privateConfig|shadow|usage)$/;
/** Workers get half of these. */
const reportDeadlinesMs: Record<string, number> = { problems: 1_000, rules: 10_000 };
/** By call: the kind of the request or the name of the actor, and the message's `type`. */
const messages = new Map<string, readonly [string, string]>([
  ['cleanTombstones', ['admin', 'cleanTombstones']],
  ['snapshot', ['admin', 'snapshot']],
  ['prepareDeletion', ['deletion', 'prepareDeletion']],
  ['awaitDeletion', ['deletion', 'awaitDeletion']],
  ['listDeletions', ['deletion', 'list']],
  ['configSummary', ['config', 'summary']],
  ['reload', ['config', 'reload']],
  ['raftLog', ['recovery', 'report']],
  ['recover', ['recovery', 'recover']],
  ['peerList', ['peer_lists', 'page']],
]);
const actors = ['config', 'recovery', 'peer_lists'];

type Message = { type: string; replyTo: ReplyTo<unknown> };
type Peer = {
  nodeId: string;
  link: NodeLink;
  request: (kind: string, body: unknown) => Promise<Uint8Array[]>;
};

/** A node of 0.5.0 is known by its refusal of calls, because gossip is out of date right after a rollback. */
export async function retryAs05(
  error: unknown,
  sent: SentCall,
  { nodeId, link, request }: Peer,
): Promise<Uint8Array[]> {
  if (!errorText(error).includes('unknown request kind "call"')) throw error;
  const { name, scope, deadlineMs } = sent;
  const fields = sent.request as object | undefined;
  if (workerReports.test(name) || controlReports.test(name))
    return request(`report.${name}`, { ...fields, scope });
  const [kind, type = ''] = messages.get(name) ?? [];
  if (kind === undefined)
    throw new CodedError('unknown_call', `unknown call "${name}": ${nodeId} runs release 0.5.0`);
  if (!actors.includes(kind)) return [toJson((await request(kind, { ...fields, type })).map(fromJson))];
  const actor = link.remoteRef<Message>(nodeId, `/${kind}`, kind);
  return [toJson([await actor.ask((replyTo) => ({ ...fields, type, replyTo }), deadlineMs)])];
}

export async function serveRequest05(
  calls: Calls,
  { kind, payload, deadlineMs }: ChannelRequest,
  signal: AbortSignal,
): Promise<Uint8Array[]> {
  if (kind === 'admin' || kind === 'deletion')
    return [toJson(await serveMessage(calls, kind, fromJson(payload)))];
  if (!kind.startsWith('report.'))
    throw new CodedError('bad_request', `unknown request kind ${JSON.stringify(kind)}`);
  const name = kind.slice('report.'.length);
  const { scope, ...request } = fromJson<Pick<SentCall, 'scope'>>(payload);
  const sent = { name, request, scope, deadlineMs: reportDeadlinesMs[name] ?? deadlineMs };
  return calls.serve({ ...sent, kind: workerReports.test(name) ? 'workers' : 'control' }, signal);
}

export function serveActors05(calls: Calls, system: ActorSystem, link: NodeLink): void {
  for (const kind of actors) {
    link.registerCodec(kind, jsonMessages<Message>(Array.from(messages.values(), ([, type]) => type)));
    const receive = (message: Message): void => settle(serveMessage(calls, kind, message), message.replyTo);
    system.spawn<Message>({ kind, create: () => ({ receive }) }, kind);
  }
}

async function serveMessage(calls: Calls, kind: string, request: { type: string }): Promise<unknown> {
  const [name = ''] = [...messages].find(([, old]) => old[0] === kind && old[1] === request.type) ?? [];
  const sent = { kind: 'control', name, request, scope: undefined, deadlineMs: Infinity } as const;
  const [chunk] = await calls.serve(sent, new AbortController().signal);
  return chunk === undefined ? null : fromJson<unknown[]>(chunk)[0];
}
