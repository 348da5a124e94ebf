/** Runs a drill from start to end. It only writes, reads and watches; the caller injects the faults. */

import { type Clock, pause } from '../../lib/base/index.ts';
import type { ClusterOverview } from '../../server/api/index.ts';
import { type AlertOptions, CanaryAlert } from './alert.ts';
import { ClusterWatch } from './cluster_watch.ts';
import type { Connection } from './connection.ts';
import { type Context, runEvery } from './context.ts';
import { Endpoints } from './endpoints.ts';
import { checkSelector, checkWrites, clusterTime, findCluster } from './preflight.ts';
import { Reader } from './reader.ts';
import { elapsedText, progressText } from './report.ts';
import { seriesCount } from './samples.ts';
import { ScrapeGaps } from './scrape_gaps.ts';
import type { Findings } from './verdict.ts';
import { Writer } from './writer.ts';

/** The end of a drill reads every sample back: 5.5 million after this long. */
export const drillDurationMsMax: number = 6 * 3_600_000;
const progressMs = 5_000;
const firstWriteMs = 30_000;
const readsPerEndpointMax = 5;

export interface DrillOptions {
  readonly id: string;
  readonly urls: readonly string[];
  /** Whether the nodes' own addresses are used too. */
  readonly discovers: boolean;
  readonly alert: AlertOptions;
  /** Selects the `up` series that scrape gaps are measured on. */
  readonly targets: string;
  /** How long the end waits for missing samples to return. */
  readonly settleMs: number;
  /** Called once samples are acknowledged; the drill ends when it resolves. `tell` shows an event. */
  readonly during: (tell: (text: string) => void) => Promise<void>;
  /** Cuts the wait for missing samples short. */
  readonly hurry: AbortSignal;
  readonly connect: (url: string) => Promise<Connection>;
  readonly clock: Clock;
  readonly print: (line: string) => void;
}

/** Rejects with a message for the operator if the drill cannot start. */
export async function runDrill(options: DrillOptions): Promise<Findings> {
  const { id, clock, print } = options;
  const endpoints = new Endpoints(options.connect);
  try {
    const view = await prepare(endpoints, options);
    const nowMs = await clusterTime(endpoints.next('time'), clock);
    const startMs = nowMs();
    const tell = (text: string): void => print(`${elapsedText(nowMs() - startMs)}  ${text}`);
    return await observe({ id, endpoints, clock, nowMs, tell }, view, options);
  } finally {
    await endpoints.close();
  }
}

async function prepare(endpoints: Endpoints, options: DrillOptions): Promise<ClusterOverview> {
  const { id, urls, discovers, targets, print } = options;
  for (const url of urls) await endpoints.add(url);
  const view = await findCluster(endpoints.all);
  const missed = discovers ? await endpoints.discover(view, new AbortController().signal) : [];
  await Promise.all(endpoints.all.filter(({ isUp }) => isUp).map(checkWrites));
  await checkSelector(endpoints.next('time'), targets);
  print(`Drill ${id} on cluster ${view.name}, through ${endpoints.all.map(({ name }) => name).join(', ')}`);
  for (const { isUp, error } of endpoints.all) if (!isUp) print(`Warning: ${error}`);
  if (missed.length > 0) print(`Not reachable at their own addresses: ${missed.join(', ')}`);
  if (endpoints.all.length === 1 && view.members.length > 1)
    print('The drill depends on this one URL. Unless it is a load balancer, add a --url for another node.');
  return view;
}

async function observe(context: Context, view: ClusterOverview, options: DrillOptions): Promise<Findings> {
  const { clock, nowMs, tell, endpoints } = context;
  const startMs = nowMs();
  const writer = new Writer(context);
  const reader = new Reader(context, writer.acknowledged);
  const alert = new CanaryAlert(context, options.alert);
  const gaps = new ScrapeGaps(context, options.targets);
  const watch = new ClusterWatch(context, view);
  const current = (): Omit<Findings, 'audit' | 'notifications'> => ({
    drill: context.id,
    durationMs: nowMs() - startMs,
    clusterChanges: watch.changes,
    acknowledged: writer.acknowledged.length * seriesCount,
    queries: reader.counts,
    writeOutageMs: writer.longestOutageMs,
    scrapeGap: gaps.longest,
    alertFlaps: alert.flaps,
  });
  const [load, watching] = [new AbortController(), new AbortController()];
  const loops = [writer.run(load.signal), reader.run(load.signal), gaps.run(load.signal)];
  const watchers = [watch.run(options.discovers, watching.signal)];
  try {
    await firstWrite(writer, clock, options.hurry);
    await alert.step(watching.signal);
    watchers.push(alert.run(watching.signal));
    const during = options.during(tell);
    loops.push(runEvery(clock, progressMs, load.signal, () => tell(progressText(current()))));
    await Promise.race([during, Promise.all([...loops, ...watchers])]);
    load.abort();
    await Promise.all(loops);
    const endMs = nowMs();
    tell('Reading all samples back');
    const reads = Math.min(readsPerEndpointMax, Math.ceil(watch.view.members.length / endpoints.all.length));
    const timeouts = new AbortController();
    void pause(clock, options.settleMs, AbortSignal.any([options.hurry, watching.signal])).then(() =>
      timeouts.abort(),
    );
    const audit = await reader.audit(reads, timeouts.signal);
    const scrapeGap = await gaps.measure(endMs);
    watching.abort();
    await Promise.all(watchers);
    return {
      ...current(),
      durationMs: endMs - startMs,
      audit,
      scrapeGap,
      notifications: await alert.finish(),
    };
  } finally {
    load.abort();
    watching.abort();
  }
}

async function firstWrite(writer: Writer, clock: Clock, signal: AbortSignal): Promise<void> {
  while (writer.acknowledged.length === 0) {
    if (signal.aborted || writer.longestOutageMs > firstWriteMs)
      throw new Error(`the cluster acknowledged no write: ${writer.refusal || 'no response'}`);
    await pause(clock, 50, signal);
  }
}
