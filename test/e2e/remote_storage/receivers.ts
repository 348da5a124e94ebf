/** A real Prometheus and a real VictoriaMetrics as remote write receivers, and their raw samples. */

import assert from 'node:assert/strict';
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { peersDirectory } from '../../../src/lib/base/testing/peer.ts';
import { freePorts } from '../../../src/lib/base/testing/ports.ts';
import { until } from '../../../src/lib/base/testing/until.ts';
import { startReal } from '../../compatibility/peers/programs.ts';
import { Server } from '../../harness/child.ts';
import { type Cleanup, testDirectory } from '../../harness/nodes.ts';

/** Values by series and timestamp. Only VictoriaMetrics can have several: it keeps all that it is sent. */
export type RawSamples = Map<string, Set<string>>;

export const timeMsOf = (key: string): number => Math.round(Number(key.split(' ').at(-1)) * 1000);

/** Without an out-of-order window, so that it refuses repeats. */
export async function startPrometheus(context: Cleanup, more: readonly string[] = []): Promise<Server> {
  const directory = testDirectory(context);
  writeFileSync(join(directory, 'prometheus.yml'), '');
  const flags = [
    `--config.file=${directory}/prometheus.yml`,
    `--storage.tsdb.path=${directory}/data`,
    '--web.enable-remote-write-receiver',
    ...more,
  ];
  const [port = 0] = await freePorts(1);
  return startReal(context, 'prometheus', port, flags);
}

/** The timestamps of the samples that Prometheus has refused as out of order. */
export function refusedTimesMs(prometheus: Server): Set<number> {
  const lines = prometheus.logLines().filter((line) => line.includes('err="out of order sample"'));
  return new Set(lines.map((line) => Number(/ timestamp=(\d+)/.exec(line)?.[1])));
}

export async function startVictoriaMetrics(context: Cleanup, more: readonly string[] = []): Promise<Server> {
  const directory = testDirectory(context);
  const address = `127.0.0.1:${(await freePorts(1))[0]}`;
  const flags = [
    `-httpListenAddr=${address}`,
    `-storageDataPath=${directory}/data`,
    '-search.latencyOffset=0s',
    ...more,
  ];
  const options = { executable: join(peersDirectory, 'victoria-metrics'), readyPath: '/health' };
  const server = new Server('VictoriaMetrics', flags, join(directory, 'log'), address, options);
  context.after(() => server.kill());
  return server.restart();
}

interface Matrix {
  readonly data: {
    readonly result: readonly {
      readonly metric: Record<string, string>;
      readonly values?: readonly [number, string][];
      readonly histograms?: readonly [number, object][];
    }[];
  };
  readonly warnings?: readonly string[];
}

/** Returns the samples of the hour before `atMs`. Rejects if the result has a warning. */
export async function rawSamples(
  url: string,
  selector: string,
  atMs: number,
  without = '',
): Promise<RawSamples> {
  const form = new URLSearchParams({ query: `${selector}[1h]`, time: String(atMs / 1000), nocache: '1' });
  const { data, warnings } = (await (await fetch(`${url}/api/v1/query?${form}`)).json()) as Matrix;
  if (warnings !== undefined) throw new Error(warnings.join());
  const samples: RawSamples = new Map();
  for (const { metric, values = [], histograms = [] } of data.result) {
    const series = JSON.stringify(
      Object.entries(metric)
        .filter(([name]) => name !== without)
        .sort(),
    );
    for (const [seconds, value] of [...values, ...histograms]) {
      const key = `${series} ${seconds}`;
      samples.set(key, (samples.get(key) ?? new Set<string>()).add(JSON.stringify(value)));
    }
  }
  return samples;
}

/** Resolves with the receiver's samples once they include every expected one. */
export async function untilReceived(
  expected: RawSamples,
  read: () => Promise<RawSamples>,
): Promise<RawSamples> {
  assert.ok(expected.size > 0);
  return until('the receiver has every sample', async () => {
    const found = await read();
    const missing = [...expected].filter(([key, values]) =>
      [...values].some((one) => !found.get(key)?.has(one)),
    );
    if (missing.length === 0) return found;
    const shown = missing
      .filter((_, i) => i % Math.ceil(missing.length / 8) === 0)
      .map(([key, values]) => `${key} is [${[...(found.get(key) ?? [])]}], not ${[...values]}`);
    throw new Error(`${missing.length} of ${expected.size} differ, such as\n${shown.join('\n')}`);
  });
}

/** The sum of a metric's series at `/metrics`. */
export async function metricSum(url: string, name: string): Promise<number> {
  const lines = (await (await fetch(`${url}/metrics`)).text()).split('\n');
  return lines.reduce(
    (sum, line) => sum + (line.split(/[{ ]/)[0] === name ? Number(line.split(' ').at(-1)) : 0),
    0,
  );
}
