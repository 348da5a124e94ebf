/** Finds out whose metrics the cluster itself stores. Only those can a rule read, whoever else scrapes the nodes. */
import type { QueryService } from '../../../actors/index.ts';
import type { ClusterParts } from '../../../cluster/index.ts';
import { Gauge, type Registry } from '../../../lib/base/index.ts';
import { queryCall } from '../../../query/serving/index.ts';

/** This is the longest usual scrape interval, and some more. */
export const scrapedMsMax = 150_000;
const nodeInfo = 'torchring_node_info';
const limits = { samplesMax: 1e6, timeoutMs: 3_000, lookbackMs: scrapedMsMax, isEssential: true };

export interface ScrapedNode {
  readonly job: string;
  readonly member: string;
}

type Cluster = ClusterParts<'nodeId' | 'raft'>;

/** The Raft group tells these nodes from those of another cluster that this one scrapes. */
export function registerNodeInfo(registry: Registry, { nodeId, raft }: Cluster): void {
  new Gauge({
    name: nodeInfo,
    help: "A constant 1 with the node's ID and the ID of its Raft group.",
    labelNames: ['member', 'group'],
    registers: [registry],
    collect() {
      this.reset();
      this.set({ member: nodeId, group: raft.group()?.groupId ?? '' }, 1);
    },
  });
}

export async function scrapedNodes(
  queries: Pick<QueryService, 'read'>,
  { raft }: Cluster,
  nowMs: number,
  signal: AbortSignal,
): Promise<ScrapedNode[]> {
  const selector = `${nodeInfo}{group=${JSON.stringify(raft.group()?.groupId ?? '')}}`;
  const expr = `group by (job, member) (last_over_time(${selector}[${scrapedMsMax}ms]))`;
  const range = { startMs: nowMs, endMs: nowMs, stepMs: 1, instant: true };
  const spec = { expr, ...range, limits, partialResponse: true, seriesMax: 0 };
  const { data } = await queries.read(queryCall, spec, expr, signal, {});
  const { result } = JSON.parse(new TextDecoder().decode(data)) as {
    result: { metric: Partial<ScrapedNode> }[];
  };
  return result.map(({ metric: { job = '', member = '' } }) => ({ job, member }));
}
