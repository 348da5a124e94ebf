/** Endpoints for troubleshooting: relabeling, scrape pool configuration, blocks, the node's own metrics, query activity and node usage. */

import type { FastifyInstance, FastifyRequest } from 'fastify';
import { activityCall, mergeQueryActivity } from '../../actors/index.ts';
import { errorText, Registry } from '../../lib/base/index.ts';
import type { ControlCall, WorkerCall } from '../../lib/calls/index.ts';
import { AnchoredRegex } from '../../lib/model/index.ts';
import {
  ApiError,
  clientSignal,
  needs,
  Params,
  parseLabelsParam,
  sendData,
  sendResponse,
} from '../../server/api/index.ts';
import { usageCall } from '../../services/status/index.ts';
import { mergeUses, sendersCall } from '../../storage/ingest/index.ts';
import { blockTotalsCall, retentionCall } from '../../storage/shards/index.ts';
import { relabelSteps, scrapePoolYaml } from '../backends/scrape_pool_views.ts';
import { selfMetrics } from '../backends/self_metrics.ts';
import { tsdbBlocks } from '../backends/tsdb_blocks.ts';
import { threadMetrics } from '../own_metrics.ts';
import { shadowCall } from '../wiring/shadow.ts';
import { type NodeApi, onBehalfOf, replyOf, started } from './node_api.ts';

function required(request: FastifyRequest, name: string): string {
  const value = Params.of(request).text(name);
  if (value === undefined || value === '') throw new ApiError('bad_data', `no ${name} parameter provided`);
  return value;
}

function namePattern(request: FastifyRequest): AnchoredRegex {
  try {
    const pattern = Params.of(request).text('metric_name_pattern') ?? '.*';
    return AnchoredRegex.ofRequest(() => AnchoredRegex.compile(pattern));
  } catch (error) {
    throw new ApiError('bad_data', `invalid metric_name_pattern: ${errorText(error)}`);
  }
}

/** The present if nothing is stored. Null if a node does not respond, or if remote storage may have older samples. */
async function oldestSampleMs(node: NodeApi, signal: AbortSignal): Promise<number | null> {
  if (node.config().prometheus.remoteRead.length > 0) return null;
  const { results, warnings } = await started(node).calls.all(retentionCall, undefined, { signal });
  const times = results.flatMap(({ oldestMs }) => oldestMs.map(([, timeMs]) => timeMs));
  return warnings.length > 0 ? null : Math.min(Math.floor(node.clock.nowMs()), ...times);
}

export function inspectionRoutes(app: FastifyInstance, node: NodeApi): void {
  app.get('/targets/relabel_steps', needs.fullViewer, (request, reply) => {
    const [pool, labels] = [required(request, 'scrapePool'), parseLabelsParam(required(request, 'labels'))];
    return sendData(reply, { steps: relabelSteps(node.config().prometheus, pool, labels) });
  });
  app.get('/scrape_pools/config', needs.fullViewer, (request, reply) =>
    sendData(reply, { yaml: scrapePoolYaml(node.config().prometheus, required(request, 'scrapePool')) }),
  );
  app.get('/status/self_metrics', needs.fullViewer, async (request, reply) => {
    const pattern = namePattern(request);
    const summed = Registry.aggregate(await threadMetrics(node.registry, node.workers, node.log));
    return sendData(reply, await selfMetrics(summed, (name) => pattern.test(name)));
  });
  app.get('/status/oldest_sample', needs.viewer, async (request, reply) =>
    sendData(reply, { timeMs: await oldestSampleMs(node, clientSignal(request, reply)) }),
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
  gather('/status/tsdb/blocks', blockTotalsCall, tsdbBlocks);
  gather('/status/queries', activityCall, mergeQueryActivity);
  gather('/status/senders', sendersCall, mergeUses);
  gather('/status/shadow', shadowCall);
  gather('/status/nodes', usageCall);
}
