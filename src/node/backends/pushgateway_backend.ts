/** What the Pushgateway's HTTP API needs from the node. */
import { ApiError, type PushgatewayApiOptions } from '../../api/index.ts';
import { type Clock, Counter, Gauge, type Registry } from '../../base/index.ts';
import type { Gateway } from '../../pushgateway/index.ts';
import type { ParsedNodeFlags } from '../flags/flags.ts';
import { isPushgatewayEnabled } from '../flags/pushgateway_flags.ts';
import { buildInfo } from '../version.ts';

/** The release whose API is served. */
const pushgatewayVersion = '1.11.2';

interface Node {
  readonly services: () => { pushgateway: () => Promise<Gateway>; externalUrl: string } | undefined;
  readonly isReady: () => boolean;
}

/** Undefined if the Pushgateway is disabled. */
export function pushgatewayBackend(
  { flags, clock, registry }: { flags: ParsedNodeFlags; clock: Clock; registry: Registry },
  node: Node,
): PushgatewayApiOptions | undefined {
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
