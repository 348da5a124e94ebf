/** `torchring local --drill`: starts a throwaway cluster and runs a drill while injecting faults into its nodes. */
import { existsSync, mkdirSync, mkdtempSync, readdirSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join, resolve } from 'node:path';
import { errorText } from '../../../lib/base/index.ts';
import { type CliOutput, usageExitCode } from '../../command.ts';
import { drillAndReport, drillSettleMsDefault, withInterrupts } from '../cluster/drill.ts';
import { DrillCluster } from './drill_cluster.ts';
import { type Fault, injectFaults } from './faults.ts';
import { type LocalOptions, localNodes, selfScrapeConfig } from './layout.ts';
import { portProblem } from './ports.ts';
import { ensureSecretFile } from './secret.ts';

const alertmanagerConfig = 'route:\n  receiver: nobody\nreceivers:\n  - name: nobody\n';

export interface LocalDrillOptions extends Omit<LocalOptions, 'dataPath'> {
  /** Undefined for a temporary directory. */
  readonly dataPath: string | undefined;
  readonly faults: readonly Fault[];
}

/** Resolves with the exit code. */
export async function runLocalDrill(given: LocalDrillOptions, output: CliOutput): Promise<number> {
  const spares = given.faults.filter((fault) => fault === 'add').length;
  const problem =
    dataProblem(given.dataPath) ??
    (await portProblem(localNodes({ ...given, nodes: given.nodes + spares, dataPath: '' })));
  if (problem !== undefined) {
    output.error(`torchring: ${problem}\n`);
    return usageExitCode;
  }
  const dataPath = resolve(given.dataPath ?? mkdtempSync(join(tmpdir(), 'torchring-drill-')));
  const cluster = new DrillCluster(writeFiles({ ...given, dataPath }));
  const exitCode = await withInterrupts(async (end, hurry) => {
    try {
      output.out(`Starting ${given.nodes} nodes in ${dataPath} ...\n`);
      await cluster.startAll(end.signal);
      return await drill(cluster, given.faults, end, hurry, output);
    } catch (error) {
      output.error(`torchring: ${end.signal.aborted ? 'interrupted' : errorText(error)}\n`);
      return 1;
    } finally {
      await cluster.killAll();
    }
  });
  if (exitCode === 0 && given.dataPath === undefined) rmSync(dataPath, { recursive: true });
  else output.out(`The nodes' data and logs are in ${dataPath}\n`);
  return exitCode;
}

function dataProblem(path: string | undefined): string | undefined {
  try {
    if (path === undefined || !existsSync(path) || readdirSync(path).length === 0) return undefined;
    return `--data ${path} is not empty, and a drill deletes data; choose a new directory or omit --data`;
  } catch (error) {
    return `invalid --data: ${errorText(error)}`;
  }
}

function writeFiles(options: LocalOptions): LocalOptions {
  const { dataPath } = options;
  mkdirSync(dataPath, { recursive: true });
  ensureSecretFile(dataPath);
  if (options.configFile === undefined)
    writeFileSync(join(dataPath, 'prometheus.yml'), selfScrapeConfig(localNodes(options), undefined, '1s'));
  if (options.alertmanagerConfigFile !== undefined) return options;
  const alertmanagerConfigFile = join(dataPath, 'alertmanager.yml');
  writeFileSync(alertmanagerConfigFile, alertmanagerConfig);
  return { ...options, alertmanagerConfigFile };
}

async function drill(
  cluster: DrillCluster,
  faults: readonly Fault[],
  end: AbortController,
  hurry: AbortSignal,
  output: CliOutput,
): Promise<number> {
  let failure: string | undefined;
  const during = async (tell: (text: string) => void): Promise<void> => {
    await injectFaults(cluster, faults, tell, end.signal).catch((error: unknown) => {
      failure = end.signal.aborted ? 'interrupted' : errorText(error);
    });
    end.abort();
  };
  const exitCode = await drillAndReport(
    {
      urls: cluster.urls,
      httpConfigFile: undefined,
      discovers: true,
      alert: { notify: false, labels: {} },
      targets: 'up',
      settleMs: drillSettleMsDefault / 4,
      limits: {},
      json: false,
      hasAllFaults: () => failure === undefined,
      during,
      hurry,
    },
    output,
  );
  if (failure !== undefined) output.error(`torchring: not all faults were injected: ${failure}\n`);
  return exitCode;
}
