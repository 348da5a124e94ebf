/**
 * Queries over three metrics of 10,000 series each and two hours at 15 s, asked of a real Prometheus, of VictoriaMetrics
 * without its cache of results, of a node of ours, and of our engine without HTTP, over columns in memory and over a store of
 * 128 shards. All hold the same data; all answers are whole, JSON included. The servers run side by side and are asked in turn,
 * so that a machine which becomes slower meanwhile does so for all; the time of a query that selects nothing is taken off. Wall times
 * are medians; CPU is the mean of a run over all threads of the process, a collector's included.
 *
 * TORCHRING_BENCH_ONLY names what is to be measured, separated by commas (Prometheus, VictoriaMetrics, node, memory, store);
 * TORCHRING_BENCH_QUERY is part of the names of the queries; TORCHRING_BENCH_TARGETS is how many targets there are.
 */
import { existsSync } from 'node:fs';
import { mkdtemp, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { systemClock } from '../../src/lib/base/index.ts';
import { freePorts, peersDirectory } from '../../src/lib/base/testing/peer.ts';
import type { Figure } from '../figure.ts';
import { feed } from '../peers/measure.ts';
import { type Peer, prometheus, torchringNode, victoriaMetrics } from '../peers/peer.ts';
import { type PeerProcess, startProcess } from '../peers/process.ts';
import { recordRequests } from '../peers/requests.ts';
import { fromChild } from '../tsdb/support/child.ts';
import { blockRangeMs } from '../tsdb/support/store.ts';
import { intervalMs, QuerySet } from '../workload/query_set.ts';
import type { EngineLoad, EngineOver } from './support/engine_runs.ts';
import { askInTurn } from './support/http_runs.ts';
import { leadMs, rangeMs } from './support/queries.ts';
import type { Timed } from './support/repeat.ts';

const targetsDefault = 100;
/**
 * A window is flushed when the newest sample is an hour behind its end. The data ends a little later, so that half of
 * it lies in blocks, whatever the hour is at which the suite runs.
 */
const behindWindowMs = 65 * 60_000;
/** Data before the range and the range itself; the last round lies behind its end. */
const rounds = (leadMs + rangeMs) / intervalMs + 1;
const engineFile = join(import.meta.dirname, 'support/engine_runs.ts');

function isWanted(name: string): boolean {
  const only = process.env['TORCHRING_BENCH_ONLY'];
  return only === undefined || only.split(',').includes(name);
}

export default async function* suite(): AsyncGenerator<Figure> {
  const targets = Number(process.env['TORCHRING_BENCH_TARGETS'] ?? targetsDefault);
  // A little older than now.
  const newestMs = systemClock.nowMs() - 60_000;
  const endMs = Math.floor((newestMs - behindWindowMs) / blockRangeMs) * blockRangeMs + behindWindowMs;
  const load: EngineLoad = { targets, startMs: endMs - rangeMs - leadMs, rounds, endMs };
  const real = new Map<string, Timed>();
  for await (const { peer, timed } of overHttp(load)) {
    if (peer === prometheus) real.set(timed.query, timed);
    yield* figures(nameOf(peer), timed, peer === prometheus ? undefined : real);
  }
  for (const over of ['memory', 'store'] satisfies EngineOver[]) {
    if (!isWanted(over)) continue;
    const timed = fromChild<Timed>(engineFile, [over, JSON.stringify(load)]);
    for await (const one of timed) yield* figures(`engine, ${over}`, one, real);
  }
}

/** Wall and CPU time, each beside Prometheus', and how many times as fast that is. */
function* figures(who: string, timed: Timed, real?: ReadonlyMap<string, Timed>): Generator<Figure> {
  const peer = real?.get(timed.query);
  const rows = [
    { what: 'wall', value: timed.medianMs, theirs: peer?.medianMs },
    { what: 'CPU', value: timed.cpuMs, theirs: peer?.cpuMs },
  ];
  for (const { what, value, theirs } of rows) {
    const times = theirs === undefined ? '' : ` (${(theirs / value).toFixed(1)} x)`;
    yield {
      figure: `${timed.query}: ${who}, ${what}${times}`,
      value,
      unit: 'ms',
      ...(theirs === undefined ? {} : { peer: 'Prometheus', peerValue: theirs }),
    };
  }
}

/** All servers run side by side and are asked in turn. */
async function* overHttp(load: EngineLoad): AsyncGenerator<{ peer: Peer; timed: Timed }> {
  const peers = [prometheus, victoriaMetrics, torchringNode].filter(isMeasured);
  if (peers.length === 0) return;
  const root = await mkdtemp(join(tmpdir(), 'torchring-bench-promql-'));
  const started: PeerProcess[] = [];
  try {
    const path = join(root, 'requests');
    await recordRequests(path, new QuerySet(load), load.rounds);
    for (const [i, peer] of peers.entries()) {
      const [port = 0] = await freePorts(1);
      const flags = await peer.flags(join(root, `data-${i}`), port);
      const { program, readyPath } = peer;
      const running = await startProcess({
        program,
        flags,
        port,
        readyPath,
        logFile: join(root, `log-${i}`),
      });
      started.push(running);
      await feed(peer, running, { path });
    }
    const asked = started.map(({ url, usage }) => ({ url, cpuSeconds: () => usage().cpuSeconds }));
    for await (const all of askInTurn(asked, load.endMs)) {
      for (const [i, timed] of all.entries()) yield { peer: peers[i] as Peer, timed };
    }
  } finally {
    for (const running of started) await running.stop();
    await rm(root, { recursive: true, force: true });
  }
}

function isMeasured(peer: Peer): boolean {
  const isThere =
    peer === torchringNode || (peersDirectory !== '' && existsSync(join(peersDirectory, peer.program)));
  return isThere && isWanted(nameOf(peer));
}

function nameOf(peer: Peer): string {
  return peer === torchringNode ? 'node' : peer.name;
}
