/** A real Prometheus and a real VictoriaMetrics as remote write receivers, and their raw samples. */
import assert from 'node:assert/strict';
import { spawn } from 'node:child_process';
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { endProcess, peersDirectory } from '../../src/base/testing/peer.ts';
import { type Cleanup, freePorts, startReal, testDirectory } from '../peers/programs.ts';
import { until } from '../scenario/api.ts';

/** Values by series and timestamp. */
export type RawSamples = Map<string, string>;

export const timeMsOf = (key: string): number => Math.round(Number(key.split(' ').at(-1)) * 1000);

export interface Receiver {
  readonly url: string;
  stop(): Promise<void>;
  start(): Promise<void>;
}

async function receiver(start: (port: number) => Promise<() => Promise<void>>): Promise<Receiver> {
  const [port = 0] = await freePorts(1);
  let stop = await start(port);
  return {
    url: `http://127.0.0.1:${port}`,
    stop: () => stop(),
    start: async () => {
      stop = await start(port);
    },
  };
}

/** Without an out-of-order window, so that it refuses repeats. */
export function startPrometheus(context: Cleanup, more: readonly string[] = []): Promise<Receiver> {
  const directory = testDirectory(context);
  writeFileSync(join(directory, 'prometheus.yml'), '');
  const flags = [
    `--config.file=${directory}/prometheus.yml`,
    `--storage.tsdb.path=${directory}/data`,
    '--web.enable-remote-write-receiver',
    ...more,
  ];
  return receiver(async (port) => {
    const program = await startReal(context, 'prometheus', port, flags);
    return () => program.stop('SIGTERM');
  });
}

export function startVictoriaMetrics(context: Cleanup): Promise<Receiver> {
  const directory = testDirectory(context);
  return receiver(async (port) => {
    const flags = [
      `-httpListenAddr=127.0.0.1:${port}`,
      `-storageDataPath=${directory}`,
      '-search.latencyOffset=0s',
    ];
    const child = spawn(join(peersDirectory, 'victoria-metrics'), flags, { stdio: 'ignore' });
    context.after(() => endProcess(child, 'SIGKILL'));
    await until(
      'VictoriaMetrics starts',
      60_000,
      async () => (await fetch(`http://127.0.0.1:${port}/health`)).ok || undefined,
    );
    return () => endProcess(child, 'SIGTERM');
  });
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

/** Of the hour before `atMs`. Rejects when the result has a warning. */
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
    for (const [seconds, value] of [...values, ...histograms])
      samples.set(`${series} ${seconds}`, JSON.stringify(value));
  }
  return samples;
}

/** Resolves when the receiver has every expected sample. */
export async function untilReceived(expected: RawSamples, read: () => Promise<RawSamples>): Promise<void> {
  assert.ok(expected.size > 0);
  await until('the receiver has every sample', 90_000, async () => {
    const found = await read();
    const missing = [...expected].filter(([key, value]) => found.get(key) !== value);
    if (missing.length === 0) return true;
    const shown = missing
      .filter((_, i) => i % Math.ceil(missing.length / 8) === 0)
      .map(([key, value]) => `${key} is ${found.get(key)}, not ${value}`);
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
