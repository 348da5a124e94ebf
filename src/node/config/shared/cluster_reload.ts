/** Makes every node read its files. All vote first, and then all apply the outcome, so a response describes what runs. */
import { type ClusterParts, isLiving, type Member } from '../../../cluster/index.ts';
import { errorText } from '../../../lib/base/index.ts';
import { type Calls, type ControlCall, controlCall } from '../../../lib/calls/index.ts';
import { digestOf } from '../../../lib/config/index.ts';
import type { ReloadResult } from '../../../server/api/index.ts';
import { comparedSummary } from '../config_comparison.ts';
import type { ConfigReloader } from '../config_reloader.ts';
import type { ReloadOptions } from '../config_source.ts';
import { listed } from '../config_summary.ts';
import type { ClusterConfig } from './cluster_config.ts';

type Outcome = Pick<ReloadResult, 'configHash' | 'policyHash' | 'inForce'>;

/** Without options, the node also applies the outcome. Release 0.10.0 sends and understands only that. */
const reloadCall: ControlCall<ReloadOptions | undefined, Outcome> = controlCall('reload', {
  deadlineMs: 60_000,
  isCommand: true,
});
const settleCall: ControlCall<void, Outcome> = controlCall('settleConfig', {
  deadlineMs: 10_000,
  isCommand: true,
});
/** With that of `settleCall`, this is below the 30 s for which the Prometheus Operator's reloader waits. */
const peerReadMs = 15_000;

interface Deps {
  readonly cluster: ClusterParts<'members' | 'nodeId'>;
  readonly calls: Calls;
  readonly reloader: Pick<ConfigReloader, 'reload'>;
  readonly config: Pick<
    ClusterConfig,
    'own' | 'settle' | 'isInForce' | 'isAlone' | 'awaitsMajority' | 'lacking'
  >;
}

export class ClusterReload {
  readonly #deps: Deps;

  constructor(deps: Deps) {
    const { calls, reloader, config } = deps;
    this.#deps = deps;
    calls.handle(reloadCall, async (options) => {
      await reloader.reload(options);
      if (options === undefined) await config.settle();
      return this.#outcome();
    });
    calls.handle(settleCall, () => config.settle().then(() => this.#outcome()));
  }

  /**
   * A reload that this node was asked for. Rejects only for its own files, so that a rollout which repairs them one
   * machine at a time can go on. Resolves with a line for each thing that is left to do.
   */
  async reload(only?: ReloadOptions['only']): Promise<string> {
    const { cluster, reloader, config } = this.#deps;
    await reloader.reload({ only });
    // During an upgrade each node runs, and reloads, its own files.
    const others = this.#isUpgraded ? this.#members().filter(({ meta }) => meta.id !== cluster.nodeId) : [];
    // The other nodes' files may be half written, because nobody has asked them to reload.
    const options = { only, isAutomatic: true, expectedHash: config.own.hash };
    const read = await Promise.all(others.map((member) => this.#read(member, options, peerReadMs)));
    const [results] = await Promise.all([this.#settle(read), config.settle()]);
    const differing = results.flatMap(({ node, inForce }) => (inForce === false ? node : []));
    const lines = results.flatMap(({ node, error }) =>
      error === undefined ? [] : `${node} did not reload: ${error}`,
    );
    if (config.isAlone)
      lines.unshift(
        'This node has no quorum, and runs the files. Give them to the other nodes before they return.',
      );
    else if (!config.isInForce && !config.awaitsMajority)
      lines.unshift(
        "The files are valid, but differ from those in force. This node runs the cluster's in their place.",
      );
    else if (config.lacking.length > 0)
      lines.unshift(
        `The files are valid, and take effect when most nodes have them. They are missing on ${listed(config.lacking)}.`,
      );
    else if (config.isInForce && differing.length > 0)
      lines.unshift(`The files are in force on all nodes. They are still missing on ${listed(differing)}.`);
    return lines.map((line) => `${line}\n`).join('');
  }

  /** Reports on each node. One that fails keeps its previous files. */
  async reloadAll(): Promise<ReloadResult[]> {
    const options = this.#isUpgraded ? {} : undefined;
    const read = await Promise.all(this.#members().map((member) => this.#read(member, options)));
    return options === undefined ? read : this.#settle(read);
  }

  get #isUpgraded(): boolean {
    return this.#deps.cluster.members.hasVersion('0.11');
  }

  /** Sorted by ID, without those that are down for good. */
  #members(): Member[] {
    const { members } = this.#deps.cluster;
    const isRetired = (id: string): boolean => ['drained', 'forgotten'].includes(members.statusOf(id));
    return members
      .all()
      .filter(({ state, meta }) => isLiving(state) || !isRetired(meta.id))
      .sort((a, b) => (a.meta.id < b.meta.id ? -1 : 1));
  }

  #outcome(): Outcome {
    const { cluster, config } = this.#deps;
    const { policy } = config.own;
    return {
      configHash: digestOf(comparedSummary(config.own, cluster.members)),
      ...(Object.keys(policy).length > 0 && { policyHash: digestOf(policy) }),
      ...(this.#isUpgraded && { inForce: config.isInForce || config.isAlone }),
    };
  }

  async #read(
    { state, meta }: Member,
    options: ReloadOptions | undefined,
    deadlineMs?: number,
  ): Promise<ReloadResult> {
    const { id: node, role } = meta;
    if (!isLiving(state)) return { node, role, status: 'down', error: 'the node is down or unreachable' };
    return resultOf({ node, role }, this.#deps.calls.node(node, reloadCall, options, { deadlineMs }));
  }

  /** A node whose files are invalid follows the decision by itself. */
  #settle(read: readonly ReloadResult[]): Promise<ReloadResult[]> {
    return Promise.all(
      read.map((one) =>
        one.status === 'reloaded'
          ? resultOf(one, this.#deps.calls.node(one.node, settleCall, undefined))
          : one,
      ),
    );
  }
}

function resultOf(
  { node, role }: Pick<ReloadResult, 'node' | 'role'>,
  call: Promise<Outcome>,
): Promise<ReloadResult> {
  return call.then(
    (outcome) => ({ node, role, status: 'reloaded', ...outcome }),
    (error: unknown) => ({ node, role, status: 'failed', error: errorText(error) }),
  );
}
