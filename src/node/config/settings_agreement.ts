/** Keeps this node's values of the cluster's settings committed, and reports those in which nodes differ. */
import {
  type ClusterParts,
  type ControlCommand,
  castsVote,
  committedSettings,
  largestSetting,
  type NodeSettings,
  putSettings,
  type SafeguardedSettings,
  settingsIn,
  settingsKey,
  unlimitedMs,
  VoteProposer,
} from '../../cluster/index.ts';
import type { Clock, Logger, Problem } from '../../lib/base/index.ts';
import { formatDuration } from '../../lib/model/index.ts';
import { retentionUpdate } from '../../services/limits/index.ts';
import { flagScopes } from '../flags/flag_scopes.ts';
import { flagTable, flagText } from '../flags/flag_table.ts';
import type { NodeFlags } from '../flags/flags.ts';
import { listed } from './config_summary.ts';

type Entries = ClusterParts<'members' | 'nodeId' | 'raft'>;

interface Deps {
  readonly cluster: Entries & ClusterParts<'events' | 'shards'>;
  readonly flags: NodeFlags;
  readonly clock: Clock;
  readonly log: Logger;
}

const comparedKeys = (Object.keys(flagScopes) as (keyof NodeFlags)[]).filter(
  (key) => flagScopes[key] === 'cluster',
);
const safeguarded: Partial<Record<keyof NodeFlags, keyof SafeguardedSettings>> = {
  clusterReplicationFactor: 'copies',
  retentionTimeMs: 'retentionMs',
  pushgatewayTtlMs: 'pushTtlMs',
  alertsPerNameMax: 'alertsPerName',
};
/** Bounds the Raft entry. Longer values are compared only up to this length. */
const textLengthMax = 500;

/** The order of a list does not matter. */
const textOf = (key: keyof NodeFlags, value: NodeFlags[keyof NodeFlags]): string =>
  flagText(key, Array.isArray(value) ? value.toSorted() : value).slice(0, textLengthMax);
const defaultOf = (key: keyof NodeFlags): string => textOf(key, flagTable[key].initial);

function settingsOf(cluster: Entries): Map<string, NodeSettings> {
  const entries = cluster.raft.keyed('feature');
  return committedSettings(cluster.members.committed(), (key) => entries.get(key));
}

/** The largest value among the other nodes; 0 if there is none. */
export function largestOfOthers(cluster: Entries, name: keyof SafeguardedSettings): number {
  const all = settingsOf(cluster);
  all.delete(cluster.nodeId);
  return largestSetting(all.values(), name);
}

function shown(key: keyof NodeFlags, settings: NodeSettings): string {
  const name = safeguarded[key];
  if (name === undefined) return (settings.texts[flagTable[key].name] ?? defaultOf(key)) || 'unset';
  if (settings[name] === unlimitedMs) return 'unlimited';
  return name.endsWith('Ms') ? formatDuration(settings[name]) : String(settings[name]);
}

/** One clause for each flag, with the rarest value first. */
function differences(all: ReadonlyMap<string, NodeSettings>): string[] {
  return comparedKeys.flatMap((key) => {
    const groups = [...Map.groupBy(all, ([, settings]) => shown(key, settings))];
    if (groups.length < 2) return [];
    const values = groups
      .sort(([, a], [, b]) => a.length - b.length)
      .map(([text, nodes]) => `${text} on ${listed(nodes.map(([id]) => id).sort())}`);
    const effect = key in safeguarded ? ' (the largest applies)' : '';
    return [`--${flagTable[key].name} is ${values.join(' and ')}${effect}`];
  });
}

export class SettingsAgreement {
  readonly #deps: Deps;
  readonly #proposer: VoteProposer;
  readonly #unsubscribe: () => void;
  /** Undefined until the configuration is loaded. */
  #own: NodeSettings | undefined;

  constructor(deps: Deps) {
    const { cluster, clock, log } = deps;
    this.#deps = deps;
    this.#proposer = new VoteProposer(() => this.#next(), {
      clock,
      log,
      propose: (command) => cluster.raft.propose(command),
    });
    const check = (): void => this.#proposer.check();
    this.#unsubscribe = cluster.events.subscribe({
      onEntries: (space) => (space === 'feature' ? check() : undefined),
      onMembers: check,
      onTable: check,
      onLeader: check,
    });
  }

  /** `retentionMs` comes from the flags and the configuration file; 0: no limit. */
  configure(retentionMs: number): void {
    const { flags } = this.#deps;
    const texts = comparedKeys
      .filter((key) => !(key in safeguarded) && textOf(key, flags[key]) !== defaultOf(key))
      .map((key) => [flagTable[key].name, textOf(key, flags[key])]);
    this.#own = {
      texts: Object.fromEntries(texts),
      copies: flags.clusterReplicationFactor,
      retentionMs: retentionMs || unlimitedMs,
      pushTtlMs: flags.pushgatewayTtlMs || unlimitedMs,
      alertsPerName: flags.alertsPerNameMax || unlimitedMs,
    };
    this.#proposer.check();
  }

  problems(): Problem[] {
    const { cluster } = this.#deps;
    // Only the live node with the lowest ID reports this, because the status merges the problems of all
    // nodes.
    if (cluster.members.all().some(({ state, meta }) => state === 'alive' && meta.id < cluster.nodeId))
      return [];
    const found = differences(settingsOf(cluster));
    if (found.length === 0) return [];
    const message = `Nodes have different settings: ${found.join('; ')}`;
    return [{ code: 'settings_mismatch', severity: 'warning', message }];
  }

  stop(): void {
    this.#unsubscribe();
    this.#proposer.stop();
  }

  #next(): ControlCommand | undefined {
    const { cluster, flags, clock } = this.#deps;
    const members = cluster.members.committed();
    // A node that has not caught up would record a change from an outdated retention time.
    if (this.#own === undefined || cluster.shards.committed === undefined) return undefined;
    if (!castsVote(members, cluster.nodeId)) return undefined;
    // This goes first, so that the former time is on record when this node commits a shorter one.
    const longestMs = flags.isAgent ? 0 : largestSetting(settingsOf(cluster).values(), 'retentionMs');
    const update = longestMs > 0 ? retentionUpdate(cluster.raft, longestMs, clock.nowMs()) : undefined;
    if (update !== undefined) return update;
    const committed = settingsIn(cluster.raft.keyed('feature').get(settingsKey(cluster.nodeId)));
    if (JSON.stringify(committed) === JSON.stringify(this.#own)) return undefined;
    const forgotten = members.filter(({ status }) => status === 'forgotten').map(({ id }) => id);
    return putSettings(cluster.nodeId, this.#own, forgotten);
  }
}
