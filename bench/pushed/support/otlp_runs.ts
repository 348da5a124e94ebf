import { spawnSync } from 'node:child_process';
import { resolve } from 'node:path';
import { gzipSync } from 'node:zlib';
import { peersDirectory } from '../../../src/lib/base/testing/peer.ts';
import { until } from '../../../src/lib/base/testing/until.ts';
import type { Figure } from '../../figure.ts';
import { asRemoteWrites, encodeExports, type OtlpLoad } from './otlp_requests.ts';
import { Comparison, Program, type ProgramName } from './programs.ts';
import { numberAt } from './queries.ts';
import { ingest, type Writes } from './writes.ts';

export interface OtlpRun extends OtlpLoad {
  readonly isGzip?: boolean;
  /** The limit of a node's CPU, as a multiple of that for remote write. */
  readonly ratioMax?: number;
}

/** Sends the samples to one node by remote write, and then to each program by OTLP. Fails if they store different sums. */
export async function* otlpRun(
  what: string,
  names: readonly ProgramName[],
  run: OtlpRun,
): AsyncGenerator<Figure> {
  const comparison = new Comparison();
  const check = async (program: Program, { lastMs }: Writes): Promise<void> => {
    const count = run.isExponential
      ? 'histogram_count(shop_duration_9_seconds)'
      : 'shop_duration_9_seconds_count';
    const sum = await numberAt(program, `sum(shop_requests_29_total) + sum(${count})`, lastMs);
    comparison.check(program, what, sum, (a, b) => (a === b ? undefined : `${a} is not ${b}`));
  };
  const exports = encodeExports(run);
  let remoteWriteSeconds = 0;
  for await (const program of Program.each(['1 node'])) {
    const writes = asRemoteWrites(run.isDelta ? encodeExports({ ...run, isDelta: false }) : exports);
    remoteWriteSeconds = await ingest(program, writes);
    yield comparison.figure(program, `${what}, CPU by remote write`, remoteWriteSeconds, 's');
    await check(program, writes);
  }
  const bodies = run.isGzip ? exports.bodies.map((body) => gzipSync(body)) : exports.bodies;
  const headers = {
    'content-type': 'application/x-protobuf',
    ...(run.isGzip && { 'content-encoding': 'gzip' }),
  };
  for await (const program of Program.each(names.filter(receivesOtlp), (name) => flagsOf(name, run))) {
    const path = `${program.name === 'VictoriaMetrics' ? '/opentelemetry' : '/api/v1/otlp'}/v1/metrics`;
    const seconds = await ingest(program, { bodies }, { path, headers });
    yield comparison.figure(program, `${what}, CPU`, seconds, 's');
    yield comparison.figure(program, `${what}, memory`, program.megabytes('residentBytes'), 'MB');
    // VictoriaMetrics shows samples some seconds after it has acknowledged them.
    await until('the sums are equal', () => check(program, exports).then(() => true), { intervalMs: 1000 });
    if (program.name !== '1 node') continue;
    const ratio = comparison.figure(
      program,
      `${what}, CPU beside remote write`,
      seconds / remoteWriteSeconds,
      'times',
    );
    yield run.ratioMax === undefined ? ratio : { ...ratio, max: run.ratioMax };
  }
}

/** Debian builds Prometheus without the receiver. */
function receivesOtlp(name: ProgramName): boolean {
  if (name !== 'Prometheus') return true;
  const { stdout, stderr } = spawnSync(resolve(peersDirectory, 'prometheus'), ['--help']);
  if (`${stdout}${stderr}`.includes('web.enable-otlp-receiver')) return true;
  process.stderr.write('Skipping Prometheus: set TORCHRING_PEERS_DIR to a build with the OTLP receiver\n');
  return false;
}

function flagsOf(name: ProgramName, { isDelta }: OtlpRun): string[] {
  if (name === 'VictoriaMetrics') return ['-opentelemetry.usePrometheusNaming'];
  return ['--web.enable-otlp-receiver', ...(isDelta ? ['--enable-feature=otlp-deltatocumulative'] : [])];
}
