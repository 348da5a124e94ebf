/**
 * The rule groups as virtual actors: one per configured group in the whole cluster, on the owner of the shard that
 * its key hashes to. The committed table thus ensures that a group runs once, and a new owner first asks the old one
 * to stop it.
 */
import { ReplicatedRuleState, type RuleStateDeps } from '../../alerting/index.ts';
import { errorText, type Logger } from '../../base/index.ts';
import type { ShardFence, ShardTable } from '../../cluster/index.ts';
import {
  groupsById,
  type PostedAlert,
  RuleGroup,
  type RuleGroupConfig,
  type RuleGroupDeps,
  type RuleGroupOptions,
  type RuleGroupView,
  ruleGroupKey,
} from '../../rules/index.ts';
import type { ActorSystem, NodeLink, VirtualActors } from '../../runtime/index.ts';
import { KeyPlacement } from '../../shards/index.ts';
import { jsonMessages } from '../json_messages.ts';
import {
  type RuleGroupActorDeps,
  type RuleGroupMessage,
  ruleGroupKind,
  ruleGroupProps,
} from './rule_group_actor.ts';

const viewDeadlineMs = 5_000;

interface Configured {
  readonly config: RuleGroupConfig;
  readonly options: RuleGroupOptions;
}

interface Deps {
  readonly system: ActorSystem;
  readonly link: NodeLink;
  readonly log: Logger;
  readonly groups: Omit<RuleGroupDeps, 'sendAlerts'> & {
    readonly sendAlerts: (alerts: readonly PostedAlert[], fence?: ShardFence) => Promise<void>;
  };
  /** Without it, a group's state stays in memory. */
  readonly replication?: RuleStateDeps;
}

export class RuleManager {
  readonly #deps: Deps;
  readonly #virtual: VirtualActors<RuleGroupMessage>;
  #configured = new Map<string, Configured>();
  readonly #placement = new KeyPlacement();

  constructor(deps: Deps) {
    this.#deps = deps;
    this.#virtual = deps.system.virtual<RuleGroupMessage>({
      kind: ruleGroupKind,
      props: (key) => ruleGroupProps(() => this.#actorDeps(key)),
      selfNodeId: deps.link.selfNodeId,
      link: deps.link,
      codec: jsonMessages<RuleGroupMessage>(['resend', 'view']),
      ...this.#placement.options,
    });
  }

  #configOf(key: string): Configured {
    const configured = this.#configured.get(key);
    if (configured === undefined) throw new RangeError(`rule group ${key} is not configured on this node`);
    return configured;
  }

  #actorDeps(key: string): RuleGroupActorDeps {
    const { groups, replication } = this.#deps;
    let deps: RuleGroupDeps = groups;
    if (replication !== undefined) {
      const shared = new ReplicatedRuleState(key, this.#placement.shardOf(key), replication);
      deps = { ...groups, shared, sendAlerts: (alerts) => groups.sendAlerts(alerts, shared.fence) };
    }
    return { makeGroup: () => new RuleGroup(this.#configOf(key).config, this.#configOf(key).options, deps) };
  }

  /** Takes a new set of groups; those that go on keep their state. */
  configure(groups: readonly RuleGroupConfig[], options: RuleGroupOptions): void {
    const before = this.#configured;
    this.#configured = new Map([...groupsById(groups)].map(([id, config]) => [id, { config, options }]));
    const pathKey = ({ config }: Configured): string => ruleGroupKey(config.file, config.name);
    const paths = new Set([...this.#configured.values()].map(pathKey));
    for (const key of this.#virtual.localKeys) {
      const [old, now] = [before.get(key), this.#configured.get(key)];
      if (now === undefined) {
        // A group that only changes its key continues its series.
        if (old !== undefined && !paths.has(pathKey(old))) this.#virtual.ref(key).tell({ type: 'retire' });
      } else if (JSON.stringify(now) !== JSON.stringify(old))
        this.#virtual.ref(key).tell({ type: 'reconfigure' });
    }
    this.#settle(this.#virtual.setEagerKeys([...this.#configured.keys()]));
  }

  setTable(table: ShardTable): void {
    this.#placement.setTable(table);
    this.#settle(this.#virtual.placementChanged());
  }

  #settle(moves: Promise<void>): void {
    moves.catch((error: unknown) =>
      this.#deps.log.error({ err: errorText(error) }, 'Failed to move rule groups'),
    );
  }

  /** Every active alert of the groups here again, for a new leader. */
  resendAlerts(): void {
    for (const key of this.#runningKeys) this.#virtual.ref(key).tell({ type: 'resend' });
  }

  get #runningKeys(): string[] {
    return this.#virtual.localKeys.filter((key) => this.#configured.has(key));
  }

  /** The groups that run here, as the API shows them, with their IDs for `withLocalPaths`. */
  views(): Promise<(RuleGroupView & { readonly id?: string })[]> {
    return Promise.all(
      this.#runningKeys.map(async (key) => ({
        id: key,
        ...(await this.#virtual
          .ref(key)
          .ask<RuleGroupView>((replyTo) => ({ type: 'view', replyTo }), viewDeadlineMs)),
      })),
    );
  }

  /** Shows other nodes' groups under the paths that their files have on this node. */
  withLocalPaths(views: readonly (RuleGroupView & { readonly id?: string })[]): RuleGroupView[] {
    return views.map(({ id = '', ...view }) => ({
      ...view,
      file: this.#configured.get(id)?.config.file ?? view.file,
    }));
  }
}
