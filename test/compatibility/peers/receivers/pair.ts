/** The real Alertmanager and a node, started with the same settings. */
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { freePorts } from '../../../../src/lib/base/testing/ports.ts';
import { type Cleanup, startCluster, testDirectory } from '../../../harness/nodes.ts';
import { startReal } from '../programs.ts';

export interface Side {
  readonly metricsUrl: string;
  /** Calls `/api/v2/<path>`; with a body, by POST. A Buffer is sent as it is. */
  api(path: string, body?: unknown): Promise<Response>;
  log(): string;
}

/** `files` returns the configuration directory's files by name, `alertmanager.yml` among them. */
export async function startSide(
  context: Cleanup,
  kind: 'real' | 'ours',
  files: (directory: string) => Record<string, string>,
  extraFlags: readonly string[] = [],
): Promise<Side> {
  const directory = testDirectory(context);
  for (const [name, text] of Object.entries({ 'prometheus.yml': '{}', ...files(directory) }))
    writeFileSync(join(directory, name), text);
  const file = join(directory, 'alertmanager.yml');
  const isReal = kind === 'real';
  const flags = ['--web.external-url=http://monitor.test', ...extraFlags];
  const wrapper = ['env', 'AWS_EC2_METADATA_DISABLED=true', `HOME=${directory}`];
  const [port = 0] = await freePorts(1);
  const [program] = isReal
    ? [
        await startReal(
          context,
          'alertmanager',
          port,
          [`--config.file=${file}`, `--storage.path=${directory}`, '--cluster.listen-address=', ...flags],
          '/-/ready',
          wrapper,
        ),
      ]
    : await startCluster(
        context,
        1,
        join(directory, 'prometheus.yml'),
        [`--alertmanager.config.file=${file}`, '--workers=1', ...flags],
        wrapper,
      );
  if (program === undefined) throw new Error('no node was started');
  const base = `${program.url}${isReal ? '' : '/alertmanager'}/api/v2`;
  return {
    metricsUrl: `${program.url}/metrics`,
    log: () => program.logTail(),
    api: (path, body) =>
      fetch(
        `${base}/${path}`,
        body === undefined
          ? {}
          : {
              method: 'POST',
              headers: { 'content-type': 'application/json' },
              body: Buffer.isBuffer(body) ? new Uint8Array(body) : JSON.stringify(body),
            },
      ),
  };
}

/** The sum over all series of a metric. */
export async function metricSum({ metricsUrl }: Side, name: string): Promise<number> {
  const lines = (await (await fetch(metricsUrl)).text())
    .split('\n')
    .filter((line) => line.startsWith(`${name}{`));
  return lines.reduce((sum, line) => sum + Number(line.split(' ').at(-1)), 0);
}
