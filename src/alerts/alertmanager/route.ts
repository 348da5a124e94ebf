/** The routing tree: options inherited from parent to child, and which routes an alert takes. */
import {
  heartbeatLabel,
  isHeartbeat,
  type Labels,
  type Matcher,
  MatchType,
  matchesAll,
} from '../../lib/model/index.ts';
import { isCanary } from './canary.ts';
import type { Route } from './config.ts';
import type { Team } from './config_types.ts';
import { type OnFault, rethrow } from './faults.ts';
import { compileMatchers, matchersText } from './matchers.ts';
import { ScopeIndex } from './teams/scope_index.ts';

export interface RouteOptions {
  readonly team?: Team | undefined;
  readonly receiver: string;
  readonly groupBy: ReadonlySet<string>;
  readonly groupByAll: boolean;
  readonly groupWaitMs: number;
  readonly groupIntervalMs: number;
  readonly repeatIntervalMs: number;
  /** Templates. Undefined if the route has none. */
  readonly labels: Readonly<Record<string, string>> | undefined;
  /** Not inherited. */
  readonly muteTimeIntervals: readonly string[];
  readonly activeTimeIntervals: readonly string[];
}

const rootDefaults: RouteOptions = {
  receiver: '',
  groupBy: new Set(),
  groupByAll: false,
  groupWaitMs: 30_000,
  groupIntervalMs: 300_000,
  repeatIntervalMs: 4 * 3_600_000,
  labels: undefined,
  muteTimeIntervals: [],
  activeTimeIntervals: [],
};

export class RouteNode {
  readonly options: RouteOptions;
  readonly matchers: readonly Matcher[];
  readonly continues: boolean;
  readonly children: readonly RouteNode[];
  /** The top routes of teams, which are matched apart from the children. */
  readonly teams: readonly RouteNode[];
  readonly #isOfObject: boolean;
  readonly #teamsByScope = new ScopeIndex<RouteNode>();
  /** Matchers along the path: the first half of a group key. Equal siblings share it. */
  readonly key: string;
  /** Unique within the tree. Only routes with the same matchers and receiver are told apart by their order. */
  readonly id: string;

  constructor(config: Route, parent?: RouteNode, seen: Map<string, number> = new Map()) {
    const { team } = config;
    // The file's route labels may use its templates, which teams do not have.
    const inherited = { ...(parent?.options ?? rootDefaults), ...(team && { team, labels: undefined }) };
    this.#isOfObject = config.isOfObject === true;
    this.matchers = compileMatchers(config.matchers);
    this.continues = config.continue;
    const own = matchersText(this.matchers);
    this.key = config.key ?? (parent === undefined ? own : `${parent.key}/${own}`);
    const groupsItself = config.groupBy !== undefined && !config.groupByAll;
    this.options = {
      ...(inherited.team && { team: inherited.team }),
      receiver: config.receiver === '' ? inherited.receiver : config.receiver,
      groupBy: groupsItself ? new Set(config.groupBy) : inherited.groupBy,
      groupByAll: config.groupByAll || (!groupsItself && inherited.groupByAll),
      groupWaitMs: config.groupWaitMs ?? inherited.groupWaitMs,
      groupIntervalMs: config.groupIntervalMs ?? inherited.groupIntervalMs,
      repeatIntervalMs: config.repeatIntervalMs ?? inherited.repeatIntervalMs,
      labels:
        Object.keys(config.labels).length === 0
          ? inherited.labels
          : { ...inherited.labels, ...config.labels },
      muteTimeIntervals: config.muteTimeIntervals,
      activeTimeIntervals: config.activeTimeIntervals,
    };
    const { receiver } = this.options;
    const identity = JSON.stringify([this.key, receiver]);
    const equalsBefore = seen.get(identity) ?? 0;
    seen.set(identity, equalsBefore + 1);
    this.id = `${identity}${equalsBefore}`;
    const node = (child: Route): RouteNode => new RouteNode(child, this, seen);
    this.teams = config.routes.filter((child) => child.team).map(node);
    for (const route of this.teams) this.#teamsByScope.add(route.options.team?.scope ?? [], route);
    this.children = config.routes.filter((child) => !child.team).map(node);
  }

  /** A route whose matchers throw does not match, so that the alert takes a later route or the parent. */
  match(labels: Labels, onFault: OnFault = rethrow): RouteNode[] {
    if (isCanary(labels)) return [];
    if (!isHeartbeat(labels)) return this.#match(labels, onFault);
    // The heartbeat always fires, so it would page a person through any route that was not written for it.
    return this.children
      .filter((child) => child.#namesHeartbeat)
      .flatMap((child) => child.#match(labels, onFault));
  }

  get #namesHeartbeat(): boolean {
    return this.matchers.some(({ type, name }) => type === MatchType.Equal && name === heartbeatLabel.name);
  }

  #match(labels: Labels, onFault: OnFault): RouteNode[] {
    try {
      if (!matchesAll(this.matchers, labels)) return [];
    } catch (error) {
      onFault(`Failed to match alerts with the route ${this.key}, so they take other routes`, error);
      return [];
    }
    if (this.teams.length === 0) return this.#matchChildren(labels, onFault);
    const ofTeams = this.#teamsByScope.find(labels).flatMap((route) => route.#match(labels, onFault));
    const others = ofTeams.some(({ options }) => options.team?.isExclusive)
      ? this.children.flatMap((child) => (child.#isOfObject ? child.#match(labels, onFault) : []))
      : this.#matchChildren(labels, onFault);
    return [...ofTeams, ...others];
  }

  /** Depth first, the first matching child wins unless it continues; the node itself when no child matches. */
  #matchChildren(labels: Labels, onFault: OnFault): RouteNode[] {
    const found: RouteNode[] = [];
    for (const child of this.children) {
      const matched = child.#match(labels, onFault);
      found.push(...matched);
      if (matched.length > 0 && !child.continues) break;
    }
    return found.length > 0 ? found : [this];
  }

  /** The labels that name the group of an alert under this route. */
  groupLabels(labels: Labels): Labels {
    return this.options.groupByAll ? labels : labels.keeping(this.options.groupBy);
  }
}
