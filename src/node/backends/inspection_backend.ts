/** Serves the troubleshooting endpoints from the loaded configuration and the nodes' reports. */

import type { JoinedReport, NodeReport, Reports } from '../../actors/index.ts';
import { mergeQueryActivity, type QueryActivityReport } from '../../actors/index.ts';
import { RouteNode } from '../../alerts/alertmanager/index.ts';
import { CodedError } from '../../lib/base/index.ts';
import { formatDuration, type Labels, quoteGo } from '../../lib/model/index.ts';
import type { InspectionBackend, Reply, RoutingBackend } from '../../server/api/index.ts';
import { mergeUses, type SenderUse } from '../../storage/ingest/index.ts';
import type { LoadedConfig } from '../config/load_config.ts';
import { relabelSteps, scrapePoolYaml } from './scrape_pool_views.ts';

interface InspectedNode {
  readonly config: () => LoadedConfig;
  /** Undefined while the node starts. */
  readonly services: () => { readonly reports: Pick<Reports, 'everywhere'> } | undefined;
}

export function inspectionBackend(node: InspectedNode): InspectionBackend & RoutingBackend {
  const collect = async (
    kind: NodeReport,
    signal: AbortSignal,
    merge: (items: JoinedReport['items']) => unknown,
  ): Promise<Reply> => {
    const services = node.services();
    if (services === undefined) throw new CodedError('unavailable', 'this node is starting');
    const { items, warnings } = await services.reports.everywhere(kind, signal);
    return { data: new TextEncoder().encode(JSON.stringify(merge(items))), warnings, infos: [] };
  };
  return {
    relabelSteps: (pool, labels) => relabelSteps(node.config().prometheus, pool, labels),
    scrapePoolConfig: (pool) => scrapePoolYaml(node.config().prometheus, pool),
    queryActivity: (signal) =>
      collect('queries', signal, (items) => mergeQueryActivity(items as QueryActivityReport[])),
    senders: (signal) => collect('senders', signal, (items) => mergeUses(items as SenderUse[])),
    nodeUsage: (signal) => collect('usage', signal, (items) => items),
    shadow: (signal) => collect('shadow', signal, (items) => items),
    routingTree(labels: Labels | undefined) {
      const config = node.config().alertmanager;
      if (config === undefined)
        throw new CodedError('not_supported', 'this node has no --alertmanager.config.file');
      const root = new RouteNode(config.route);
      return routeView(root, labels === undefined ? [] : root.match(labels));
    },
  };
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
