/** Endpoints for troubleshooting: relabeling, scrape pool configuration, query activity and node usage. */

import type { FastifyInstance, FastifyRequest } from 'fastify';
import type { Labels } from '../../../lib/model/index.ts';
import { needs } from '../access.ts';
import type { Reply } from '../backend.ts';
import { ApiError } from '../errors.ts';
import { parseLabelsParam } from '../labels_param.ts';
import { Params } from '../params.ts';
import { clientSignal, sendData, sendResponse } from '../respond.ts';

/** An unknown scrape pool throws CodedError `bad_data`. */
export interface InspectionBackend {
  relabelSteps(scrapePool: string, labels: Labels): readonly object[];
  /** YAML without secrets. */
  scrapePoolConfig(scrapePool: string): string;
  queryActivity(signal: AbortSignal): Promise<Reply>;
  senders(signal: AbortSignal): Promise<Reply>;
  nodeUsage(signal: AbortSignal): Promise<Reply>;
  /** What each node holds back because of `--shadow`. */
  shadow(signal: AbortSignal): Promise<Reply>;
}

function required(request: FastifyRequest, name: string): string {
  const value = Params.of(request).text(name);
  if (value === undefined || value === '') throw new ApiError('bad_data', `no ${name} parameter provided`);
  return value;
}

export function registerInspectionRoutes(app: FastifyInstance, backend: InspectionBackend): void {
  app.get('/targets/relabel_steps', needs.fullViewer, (request, reply) => {
    const steps = backend.relabelSteps(
      required(request, 'scrapePool'),
      parseLabelsParam(required(request, 'labels')),
    );
    return sendData(reply, { steps });
  });
  app.get('/scrape_pools/config', needs.fullViewer, (request, reply) =>
    sendData(reply, { yaml: backend.scrapePoolConfig(required(request, 'scrapePool')) }),
  );
  app.get('/status/queries', needs.fullViewer, async (request, reply) => {
    await sendResponse(reply, await backend.queryActivity(clientSignal(request, reply)));
  });
  app.get('/status/shadow', needs.fullViewer, async (request, reply) => {
    await sendResponse(reply, await backend.shadow(clientSignal(request, reply)));
  });
  app.get('/status/senders', needs.fullViewer, async (request, reply) => {
    await sendResponse(reply, await backend.senders(clientSignal(request, reply)));
  });
  app.get('/status/nodes', needs.fullViewer, async (request, reply) => {
    await sendResponse(reply, await backend.nodeUsage(clientSignal(request, reply)));
  });
}
