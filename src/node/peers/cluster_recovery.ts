/** `torchring cluster recover`: surveys the Raft logs of all running nodes, and has the most complete one continued. */
import { jsonMessages } from '../../actors/index.ts';
import {
  type ClusterNode,
  isLiving,
  type LogReport,
  mostCompleteLog,
  proposalErrorCodes,
  type RecoveryPlan,
  type RecoveryRequest,
} from '../../cluster/index.ts';
import { CodedError, errorText } from '../../lib/base/index.ts';
import {
  type ActorRef,
  type ActorSystem,
  type NodeLink,
  type ReplyTo,
  settle,
} from '../../lib/runtime/index.ts';

const kind = 'recovery';
const reportDeadlineMs = 5_000;
const recoverDeadlineMs = 20_000;

type Message =
  | { readonly type: 'report'; readonly replyTo: ReplyTo<LogReport> }
  | { readonly type: 'recover'; readonly request: RecoveryRequest; readonly replyTo: ReplyTo<RecoveryPlan> };

interface Deps {
  readonly cluster: Pick<ClusterNode, 'nodeId' | 'members' | 'recovery'>;
  readonly system: ActorSystem;
  readonly link: NodeLink;
}

export class ClusterRecovery {
  readonly #deps: Deps;
  readonly #own: ActorRef<Message>;

  constructor(deps: Deps) {
    this.#deps = deps;
    const { recovery } = deps.cluster;
    const receive = (message: Message): void => {
      if (message.type === 'report') message.replyTo.ok(recovery.report());
      else settle(recovery.recover(message.request), message.replyTo);
    };
    deps.link.registerCodec(kind, jsonMessages<Message>(['report', 'recover']));
    this.#own = deps.system.spawn<Message>({ kind, create: () => ({ receive }) }, kind);
  }

  /**
   * `gone` are members that will not return. Changes nothing unless confirmed. Rejects with CodedError: `bad_data` if
   * the cluster's state forbids a recovery, `unavailable` if the outcome is unknown.
   */
  async run(gone: readonly string[], isConfirmed: boolean): Promise<RecoveryPlan> {
    try {
      const reports = await this.#survey(gone);
      const request = { reports, gone, isConfirmed };
      return await this.#ref(mostCompleteLog(reports).nodeId).ask<RecoveryPlan>(
        (replyTo) => ({ type: 'recover', request, replyTo }),
        recoverDeadlineMs,
      );
    } catch (error) {
      const isRefused = error instanceof CodedError && error.code === proposalErrorCodes.refused;
      throw new CodedError(isRefused ? 'bad_data' : 'unavailable', errorText(error), { cause: error });
    }
  }

  /** A node that gossip shows as running may have the best log, so it must respond or be named as gone. */
  async #survey(gone: readonly string[]): Promise<LogReport[]> {
    const running = this.#deps.cluster.members().filter(({ state }) => isLiving(state));
    const reports = running.map(async ({ meta }) => {
      try {
        return [
          await this.#ref(meta.id).ask<LogReport>(
            (replyTo) => ({ type: 'report', replyTo }),
            reportDeadlineMs,
          ),
        ];
      } catch (error) {
        if (gone.includes(meta.id)) return [];
        throw new Error(
          `${meta.id} seems to be running, but did not respond; try again: ${errorText(error)}`,
        );
      }
    });
    return (await Promise.all(reports)).flat();
  }

  #ref(nodeId: string): ActorRef<Message> {
    const { cluster, link } = this.#deps;
    return nodeId === cluster.nodeId ? this.#own : link.remoteRef(nodeId, `/${kind}`, kind);
  }
}
