/** Targets of 1,000 series: their past by remote write, and their present as exporters. Most values repeat, as in real data. */
import { once } from 'node:events';
import { createServer, type Server } from 'node:http';
import { encodeRemoteWrite } from '../../../../src/formats/remote/testing/encode_write.ts';
import { Labels, placementShard } from '../../../../src/lib/model/index.ts';
import { send } from '../../../peers/measure.ts';

export const metricNames: readonly string[] = [...'abcdefghij'].map((letter) => `fleet_${letter}`);
export const seriesPerMetric = 100;
export const seriesPerTarget: number = metricNames.length * seriesPerMetric;
/** Ninety minutes at 15 s. */
export const headRounds = 360;
const roundsPerRequest = 90;
const requestsAtOnce = 6;
const port = 9100;

const nameOf = (series: number): string => metricNames[Math.floor(series / seriesPerMetric)] as string;
const pathOf = (series: number): string => `/api/${series % seriesPerMetric}`;
const labelsOf = (target: number, series: number): Labels =>
  Labels.fromRecord({
    __name__: nameOf(series),
    instance: `host-${target}`,
    job: 'fleet',
    path: pathOf(series),
  });

/** In every ten series, six are constant, three are counters and one is a noisy gauge. */
function sampleValue(target: number, series: number, round: number): number {
  const id = target * seriesPerTarget + series;
  const kind = series % 10;
  if (kind < 6) return id;
  const mixed = Math.imul(id ^ Math.imul(round, 0x9e3779b1), 0x85ebca6b);
  const noise = Math.imul(mixed ^ (mixed >>> 15), 0xc2b2ae35) >>> 8;
  const pace = 2 + (id % 9973);
  return kind < 9 ? round * pace + (noise % pace) : Math.sqrt(noise);
}

export class Fleet {
  readonly targets: number;
  readonly intervalMs: number;
  /** The time of the first round. */
  readonly startMs: number;

  constructor(targets: number, intervalMs: number, startMs: number) {
    this.targets = targets;
    this.intervalMs = intervalMs;
    this.startMs = startMs;
  }

  /** Just after the last round that `sendPast` sends. */
  get pastEndMs(): number {
    return this.startMs + (headRounds - 1) * this.intervalMs + 1;
  }

  /** `owners` has the URL of each shard's owner, so that no node forwards a request. */
  async sendPast(owners: readonly string[], report: (share: number) => void): Promise<void> {
    const count = seriesPerTarget * roundsPerRequest;
    const refs = new Uint32Array(count).map((_, at) => Math.floor(at / roundsPerRequest));
    const values = new Float64Array(count);
    for (let first = 0; first < headRounds; first += roundsPerRequest) {
      const timestamps = values.map(
        (_, at) => this.startMs + (first + (at % roundsPerRequest)) * this.intervalMs,
      );
      let next = 0;
      const sendRest = async (): Promise<void> => {
        while (next < this.targets) {
          const target = next++;
          const series = Array.from({ length: seriesPerTarget }, (_, at) => labelsOf(target, at));
          for (let at = 0; at < count; at++)
            values[at] = sampleValue(target, refs[at] as number, first + (at % roundsPerRequest));
          const owner = owners[placementShard(labelsOf(target, 0), owners.length)];
          await send(`${owner}/api/v1/write`, encodeRemoteWrite({ series, refs, timestamps, values }));
        }
      };
      await Promise.all(Array.from({ length: requestsAtOnce }, sendRest));
      report((first + roundsPerRequest) / headRounds);
    }
  }

  async serve(host: string, nowMs: () => number): Promise<Server> {
    const names = Array.from({ length: seriesPerTarget }, (_, at) => `${nameOf(at)}{path="${pathOf(at)}"}`);
    const server = createServer(({ url = '' }, response) => {
      const [target, round] = [Number(url.slice(1)), Math.floor((nowMs() - this.startMs) / this.intervalMs)];
      response.setHeader('content-type', 'text/plain; version=0.0.4');
      response.end(names.map((name, at) => `${name} ${sampleValue(target, at, round)}\n`).join(''));
    });
    server.keepAliveTimeout = 0;
    await once(server.listen(port, host), 'listening');
    return server;
  }

  configuration(host: string): string {
    const groups = Array.from({ length: this.targets }, (_, target) => ({
      targets: [`${host}:${port}`],
      labels: { __metrics_path__: `/${target}`, instance: `host-${target}` },
    }));
    return JSON.stringify({
      global: { scrape_interval: `${this.intervalMs}ms` },
      scrape_configs: [{ job_name: 'fleet', static_configs: groups }],
    });
  }
}
