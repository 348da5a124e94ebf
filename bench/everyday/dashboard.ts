/**
 * Loading a host dashboard of 286 queries over 24 hours (workload/host_dashboard.ts) from Prometheus and from three nodes, six
 * queries at a time, spread over the nodes as by a load balancer. The first load is of the first queries that the servers ever
 * run. The next is of another host, so no cache has its results or its samples.
 */
import { setTimeout as sleep } from 'node:timers/promises';
import type { Figure } from '../figure.ts';
import { send } from '../peers/measure.ts';
import { prometheus } from '../peers/peer.ts';
import { type Server, SideBySide } from '../peers/side_by_side.ts';
import { dashboardQueries, hostHistory } from '../workload/host_dashboard.ts';

const loads = ['first load', 'another host'];
const rangeMs = 24 * 3_600_000;
const stepMs = 120_000;
const atOnce = 6;
const idleCpuSeconds = 0.1;
const idleDeadlineMs = 60_000;

async function load({ name, urls }: Server, host: number, endMs: number): Promise<void> {
  const queries = dashboardQueries(host).entries();
  const [start, end, step] = [endMs - rangeMs, endMs, stepMs].map((ms) => `${ms / 1000}`);
  const connection = async (): Promise<void> => {
    for (const [i, { text, isInstant }] of queries) {
      const times = isInstant ? `query?time=${end}` : `query_range?start=${start}&end=${end}&step=${step}`;
      const response = await fetch(
        `${urls[i % urls.length]}/api/v1/${times}&query=${encodeURIComponent(text)}`,
      );
      const body = await response.text();
      if (!response.ok || body.includes('"result":[]'))
        throw new Error(`${name}: ${text}: ${body.slice(0, 300)}`);
    }
  };
  await Promise.all(Array.from({ length: atOnce }, connection));
}

/** Flushing and compacting the loaded samples must not count as the cost of queries. */
async function untilIdle(servers: readonly Server[]): Promise<void> {
  const used = (): number => servers.reduce((sum, server) => sum + server.cpuSeconds(), 0);
  const endMs = performance.now() + idleDeadlineMs;
  for (let before = -1; used() - before > idleCpuSeconds && performance.now() < endMs; await sleep(1_000))
    before = used();
}

export default async function* dashboard(): AsyncGenerator<Figure> {
  const all = await SideBySide.open();
  try {
    const servers = [await all.peer(prometheus), await all.cluster(3)].filter(
      (server) => server !== undefined,
    );
    const endMs = Math.floor(Date.now() / stepMs) * stepMs;
    for (const body of hostHistory(loads.length, endMs - rangeMs - 600_000, endMs))
      await Promise.all(servers.map(({ urls, writePath }) => send(`${urls[0]}${writePath}`, body)));
    for (const [host, what] of loads.entries()) {
      await untilIdle(servers);
      for (const server of servers) {
        const [startMs, cpuSeconds] = [performance.now(), server.cpuSeconds()];
        await load(server, host, endMs);
        const figure = `dashboard, ${what}: ${server.name}`;
        yield { figure, value: (performance.now() - startMs) / 1000, unit: 's' };
        yield { figure: `${figure}, CPU`, value: server.cpuSeconds() - cpuSeconds, unit: 's' };
      }
    }
  } finally {
    await all.close();
  }
}
