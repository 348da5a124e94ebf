/** What each node did for a query, for `explain` and `stats`. */
import type { Clock } from '../../lib/base/index.ts';
import { compareBytes, type ShardsAt } from '../../lib/model/index.ts';
import { decodePartial, type SampleStats } from '../promql/index.ts';
import { ExecuteKind } from './payload.ts';
import { type Opened, openResponse } from './response.ts';
import { linesOf, type ShardRead, ShardReads } from './shard_reads.ts';

const textMax = 80;

/** One request to a node, as the HTTP API shows it. */
export interface NodeCall {
  readonly node: string;
  readonly expr: string;
  /** False: raw series were read for it. */
  readonly pushedDown: boolean;
  readonly shardsAsked: number;
  readonly series: number;
  /** Samples queried if pushed down, otherwise samples read. */
  readonly samples: number;
  /** Summed over the node's workers. */
  readonly workMs: number;
  /** The size of the responses; 0 for work in the coordinating thread. */
  readonly bytes: number;
  /** Until the responses arrived; 0 for work in the coordinating thread. */
  readonly ms: number;
  /** The shards that were read. */
  readonly shards: readonly ShardRead[];
}

export class NodeCalls {
  readonly #clock: Clock;
  readonly #calls: NodeCall[] = [];

  constructor(clock: Clock) {
    this.#clock = clock;
  }

  /** By node and expression. */
  get list(): readonly NodeCall[] {
    return this.#calls.toSorted((a, b) => compareBytes(a.node, b.node) || compareBytes(a.expr, b.expr));
  }

  /** Starts timing one request for `text`. Call the result with the responses. */
  begin(at: ShardsAt, kind: string, text: string): (responses: readonly Uint8Array[]) => void {
    const startMs = this.#clock.monotonicMs();
    return (responses) => {
      const ms = rounded(this.#clock.monotonicMs() - startMs);
      const opened = responses.map(openResponse);
      const stats = kind === ExecuteKind.Partial ? opened.map(statsOf) : undefined;
      const reads = opened.flatMap((one) => one.reads ?? []);
      this.#calls.push({
        ...callOf(at, text, reads, stats),
        bytes: sum(responses, ({ length }) => length),
        ms,
      });
    };
  }

  /** Records the coordinating thread's own reads for one expression. */
  watchNear(): ShardReads {
    return new ShardReads(this.#clock);
  }

  /** Records reads of the coordinating thread's own shards. `stats` is present if it also evaluated them. */
  addNear(at: ShardsAt, text: string, reads: readonly ShardRead[], stats?: SampleStats): void {
    this.#calls.push(callOf(at, text, reads, stats && [stats]));
  }

  /** One line per request: node, expression and shard count, plus reads and duration if it was pushed down. */
  toString(): string {
    return this.list.flatMap((call) => [lineOf(call), ...linesOf(call.shards)]).join('\n');
  }
}

function callOf(
  at: ShardsAt,
  expr: string,
  reads: readonly ShardRead[],
  stats: readonly SampleStats[] | undefined,
): NodeCall {
  const work =
    stats?.map(({ series, totalSamples, workMs }) => ({ series, samples: totalSamples, ms: workMs })) ??
    reads;
  return {
    node: at.nodeId,
    expr,
    pushedDown: stats !== undefined,
    shardsAsked: at.shards.length,
    series: sum(work, ({ series }) => series),
    samples: sum(work, ({ samples }) => samples),
    workMs: rounded(sum(work, ({ ms }) => ms)),
    bytes: 0,
    ms: 0,
    shards: reads.map((read) => ({ ...read, ms: rounded(read.ms) })).sort((a, b) => a.shard - b.shard),
  };
}

function lineOf({
  node,
  expr,
  pushedDown,
  shardsAsked,
  series,
  samples,
  workMs,
  bytes,
  ms,
}: NodeCall): string {
  const shown = expr.length <= textMax ? expr : `${expr.slice(0, textMax)}...`;
  const work = pushedDown ? ` series=${series} samples=${samples} work=${workMs.toFixed(1)}` : '';
  const how = bytes === 0 ? 'here' : `bytes=${bytes} ms=${ms.toFixed(1)}`;
  return `node ${node}  ${shown}  shards=${shardsAsked}${work} ${how}`;
}

const sum = <T>(all: readonly T[], of: (one: T) => number): number =>
  all.reduce((total, one) => total + of(one), 0);
/** To the microsecond. */
const rounded = (ms: number): number => Math.round(ms * 1000) / 1000;
const statsOf = ({ payload }: Opened): SampleStats => decodePartial(payload).samples;
