/** What the Pushgateway's HTTP API needs from the node. */

import { Counter, Gauge } from '../../lib/base/index.ts';
import { escapeName, isWithinScope, Matcher, MatchType, scopeText } from '../../lib/model/index.ts';
import { ApiError, type Permit, type PushgatewayApiOptions } from '../../server/api/index.ts';
import { isPushgatewayEnabled } from '../flags/pushgateway_flags.ts';
import type { NodeApi } from '../routes/node_api.ts';
import { buildInfo } from '../version.ts';

/** The release whose API is served. */
const pushgatewayVersion = '1.11.2';

/** Undefined if the Pushgateway is disabled. */
export function pushgatewayBackend(node: NodeApi): PushgatewayApiOptions | undefined {
  const { flags, clock, registry } = node;
  if (!isPushgatewayEnabled(flags)) return undefined;
  const requests = new Counter({
    name: 'torchring_pushgateway_http_requests_total',
    help: 'Requests to the Pushgateway API of this node.',
    labelNames: ['method', 'code'],
    registers: [registry],
  });
  new Gauge({
    name: 'torchring_pushgateway_groups',
    help: 'Pushed groups in the cluster.',
    registers: [registry],
    async collect() {
      this.set((await node.services()?.pushgateway())?.replica.liveEntries().length ?? 0);
    },
  });
  return {
    backend: () =>
      node.services()?.pushgateway() ??
      Promise.reject(new ApiError('unavailable', 'the node is starting', { status: 503 })),
    permittedPath,
    isReady: node.isReady,
    status: {
      build_information: { ...buildInfo, version: pushgatewayVersion },
      flags: flags.flagTexts,
      start_time: new Date(clock.nowMs()),
    },
    bodyBytesMax: flags.pushgatewayBodyBytesMax,
    isAdminEnabled: flags.webEnableAdminApi,
    pageUrl: () => `${node.services()?.externalUrl ?? ''}/push-groups`,
    countResponse: (method, code) => requests.inc({ method: method.toLowerCase(), code }),
  };
}

/** Grouping labels override those of the pushed series, so they alone decide whether a group is in the scope. */
async function permittedPath(given: string, { scope, tenant, extraLabels = [] }: Permit): Promise<string> {
  if (scope === undefined && tenant === undefined && extraLabels.length === 0) return given;
  const { parseGroupingKey } = await import('../../services/pushgateway/index.ts');
  const added = [
    ...extraLabels.map(
      ([name, value]) =>
        `/${escapeName(name, 'values')}@base64/${Buffer.from(value).toString('base64url') || '='}`,
    ),
    ...(tenant ? [`/${tenant.label}/${tenant.value}`] : []),
  ].join('');
  const path = added === '' ? given : given.replace(/^([^/]*\/[^/]*)\/$/, '$1') + added;
  const key = new Map(parseGroupingKey(path));
  // The job of the path cannot be overridden.
  const [name, value] = extraLabels.find(([name, value]) => (key.get(name) ?? '') !== value) ?? [];
  if (name !== undefined)
    throw new ApiError('bad_data', `the grouping key must have the extra_label ${name}=${value}`, {
      status: 403,
    });
  const matchers = Array.from(key, ([name, value]) => Matcher.create(MatchType.Equal, name, value));
  if (scope === undefined || isWithinScope(matchers, scope)) return path;
  const message = `the grouping key must have the labels of one of your selectors: ${scopeText(scope)}`;
  throw new ApiError('bad_data', message, { status: 403 });
}
