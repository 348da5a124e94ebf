/** Endpoints for troubleshooting: relabeling, scrape pool configuration, query activity and node usage. */

import type { FastifyInstance, FastifyRequest } from 'fastify';
import { activityCall, mergeQueryActivity } from '../../actors/index.ts';
import type { ControlCall, WorkerCall } from '../../lib/calls/index.ts';
import { ApiError, needs, Params, parseLabelsParam, sendData, sendResponse } from '../../server/api/index.ts';
import { usageCall } from '../../services/status/index.ts';
import { mergeUses, sendersCall } from '../../storage/ingest/index.ts';
import { relabelSteps, scrapePoolYaml } from '../backends/scrape_pool_views.ts';
import { shadowCall } from '../wiring/shadow.ts';
import { type NodeApi, onBehalfOf, replyOf, started } from './node_api.ts';

function required(request: FastifyRequest, name: string): string {
  const value = Params.of(request).text(name);
  if (value === undefined || value === '') throw new ApiError('bad_data', `no ${name} parameter provided`);
  return value;
}

export function inspectionRoutes(app: FastifyInstance, node: NodeApi): void {
  app.get('/targets/relabel_steps', needs.fullViewer, (request, reply) => {
    const [pool, labels] = [required(request, 'scrapePool'), parseLabelsParam(required(request, 'labels'))];
    return sendData(reply, { steps: relabelSteps(node.config().prometheus, pool, labels) });
  });
  app.get('/scrape_pools/config', needs.fullViewer, (request, reply) =>
    sendData(reply, { yaml: scrapePoolYaml(node.config().prometheus, required(request, 'scrapePool')) }),
  );
  const gather = <Result>(
    url: string,
    call: WorkerCall<void, Result> | ControlCall<void, Result>,
    merge = (results: Result[]): unknown => results,
  ) =>
    app.get(url, needs.fullViewer, async (request, reply) => {
      const { results, warnings } = await started(node).calls.all(
        call,
        undefined,
        onBehalfOf(request, reply),
      );
      await sendResponse(reply, replyOf(merge(results), warnings));
    });
  gather('/status/queries', activityCall, mergeQueryActivity);
  gather('/status/senders', sendersCall, mergeUses);
  gather('/status/shadow', shadowCall);
  gather('/status/nodes', usageCall);
}
