/** The routing tree of the Alertmanager configuration, with the routes that `labels` match. */
import { type AlertmanagerConfig, RouteNode } from '../../alerts/alertmanager/index.ts';
import { CodedError } from '../../lib/base/index.ts';
import { formatDuration, type Labels, quoteGo } from '../../lib/model/index.ts';

export function routingTree(config: AlertmanagerConfig | undefined, labels: Labels | undefined): object {
  if (config === undefined)
    throw new CodedError('not_supported', 'this node has no --alertmanager.config.file');
  const root = new RouteNode(config.route);
  return routeView(root, labels === undefined ? [] : root.match(labels));
}

function routeView(route: RouteNode, matched: readonly RouteNode[]): object {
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
