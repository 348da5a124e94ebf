/** The routing tree of the Alertmanager configuration, with the routes that `labels` match. */
import { type AlertmanagerConfig, RouteNode, type Team } from '../../alerts/alertmanager/index.ts';
import { CodedError } from '../../lib/base/index.ts';
import {
  formatDuration,
  isSubscope,
  type Labels,
  quoteGo,
  type SeriesScope,
  scopeTest,
  scopeText,
} from '../../lib/model/index.ts';

/** Below the root, a restricted caller sees only the routes of teams within their `scope`. */
export function routingTree(
  config: AlertmanagerConfig | undefined,
  labels: Labels | undefined,
  scope?: SeriesScope,
): object {
  if (config === undefined)
    throw new CodedError('not_supported', 'this node has no --alertmanager.config.file');
  const root = new RouteNode(config.route);
  const matched =
    labels !== undefined && (scope === undefined || scopeTest(scope)(labels)) ? root.match(labels) : [];
  const teams = root.teams.flatMap((route) => {
    const { id, scope: own } = route.options.team as Team;
    if (scope !== undefined && !isSubscope(own, scope)) return [];
    return { ...routeView(route, matched), team: id, matchers: [scopeText(own)] };
  });
  const view = routeView(root, matched);
  return {
    ...view,
    routes: [...teams, ...(scope === undefined ? view.routes : [])],
    matchedReceivers: [...new Set(matched.map(({ options }) => options.receiver))],
  };
}

function routeView(
  route: RouteNode,
  matched: readonly RouteNode[],
): Record<string, unknown> & { routes: object[] } {
  const { options } = route;
  return {
    receiver: options.receiver,
    matchers: route.matchers.map(({ name, type, value }) => name + type + quoteGo(value)),
    continue: route.continues,
    groupBy: options.groupByAll ? ['...'] : [...options.groupBy],
    groupWait: formatDuration(options.groupWaitMs),
    groupInterval: formatDuration(options.groupIntervalMs),
    repeatInterval: formatDuration(options.repeatIntervalMs),
    muteTimeIntervals: options.muteTimeIntervals,
    activeTimeIntervals: options.activeTimeIntervals,
    matched: matched.includes(route),
    routes: route.children.map((child) => routeView(child, matched)),
  };
}
