/** `torchring import`: reads a source, reports what it found, writes it to the cluster and verifies the result. */
import { resolve } from 'node:path';
import { assert, type Clock, errorText } from '../../../lib/base/index.ts';
import { shownUrl } from '../../../lib/http/index.ts';
import { openBucket, type S3Options } from '../../../storage/objects/index.ts';
import type { TransferClient } from '../../../storage/transfer/index.ts';
import { counted, type Progress, shownTime } from '../progress.ts';
import { openBucketSource } from './bucket_source.ts';
import { Copy } from './copy.ts';
import { countSamples } from './count.ts';
import { Findings } from './findings.ts';
import { openOpenMetrics } from './openmetrics_source.ts';
import { openPrometheus } from './prometheus_source.ts';
import { failureLines, planLines, successLines, summaryLines } from './report.ts';
import { ResumeFile } from './resume_file.ts';
import { type ImportSelection, Scope } from './scope.ts';
import { openServer, type ProtocolName } from './server/server_source.ts';
import type { ServerSettings } from './server/settings.ts';
import { SourceError } from './server/source_error.ts';
import { SourceServer, type SourceServerOptions } from './server/source_server.ts';
import { LostHistoryError } from './server/source_watch.ts';
import type { HistoryStart, Source } from './source.ts';

export interface ServerAccess extends Pick<SourceServerOptions, 'version' | 'requestsMax' | 'retryForMs'> {
  readonly settings: ServerSettings;
  readonly keepsExternalLabels?: boolean | undefined;
}

export interface ImportOptions extends ImportSelection {
  readonly format: 'prometheus' | 'openmetrics' | ProtocolName;
  /** For the format `prometheus`, also the URL of a bucket. For a protocol, the URL of the server. */
  readonly path: string;
  /** Required for a protocol. */
  readonly server?: ServerAccess | undefined;
  readonly s3?: S3Options;
  readonly isDryRun: boolean;
  /** Where the progress is saved. */
  readonly stateDirectory: string;
  readonly saveIntervalMs?: number;
}

export interface ImportContext {
  readonly client: TransferClient;
  readonly clock: Clock;
  readonly progress: Progress;
  /** Prints a line of the result. */
  readonly print: (line: string) => void;
}

const saveIntervalMsDefault = 10_000;
/** A cluster that ran beside Prometheus has scrapes within this time before the source's newest sample. */
const overlapProbeMs = 600_000;
const lostAdvice =
  'Restore it and run the same command again, or set --start to a later time to import what is left';

/** Resolves with whether everything selected was readable and is in the cluster. Rejects with a message for the user. */
export async function importSamples(options: ImportOptions, context: ImportContext): Promise<boolean> {
  const origin = await originOf(options, context);
  try {
    return await importFrom(origin, options, context);
  } finally {
    await origin.close?.();
  }
}

interface Origin {
  /** For messages, and for finding the progress of an earlier run. It has no password. */
  readonly name: string;
  /** Whatever else decides which samples the source has. */
  readonly variant?: unknown;
  /** `start` is what an earlier run has found. */
  open(scope: Scope, start: HistoryStart | undefined): Source | Promise<Source>;
  close?(): void | Promise<void>;
}

async function originOf(options: ImportOptions, { clock, progress }: ImportContext): Promise<Origin> {
  const { format, path, s3 = {}, server: access } = options;
  if (format === 'openmetrics')
    return { name: resolve(path), open: (scope) => openOpenMetrics(path, scope, progress) };
  if (format === 'prometheus') {
    const bucket = await openBucket(path, s3, clock);
    if (bucket === undefined)
      return { name: resolve(path), open: (scope) => openPrometheus(path, scope, progress) };
    return {
      name: path,
      open: (scope) => openBucketSource(bucket, scope, progress),
      close: () => bucket.close(),
    };
  }
  assert(access !== undefined, 'a protocol needs the settings of the server');
  const { settings, keepsExternalLabels } = access;
  const onRetry = (reason: string): void => progress.say(`Retrying: ${reason}`);
  const server = new SourceServer(path, settings, { ...access, clock, onRetry });
  const externalLabels = keepsExternalLabels ? {} : undefined;
  const { signal } = new AbortController();
  const { httpHeaders, basicAuth, authorization, oauth2, tlsConfig } = settings.httpClientConfig;
  // Any of these can select the tenant, and one tenant's progress must not skip the periods of another.
  const identity = [settings.headers, httpHeaders, basicAuth?.username, authorization, oauth2, tlsConfig];
  return {
    name: server.url,
    variant: [keepsExternalLabels, identity],
    open: (scope, start) =>
      openServer(server, { protocol: format, externalLabels, start, signal }, scope, progress).catch(
        withAdvice,
      ),
    close: () => server.close(),
  };
}

/** Says what to check after the usual mistakes in a first attempt. */
function withAdvice(error: unknown): never {
  if (error instanceof LostHistoryError) throw new Error(`${error.message}. ${lostAdvice}`);
  const status = error instanceof SourceError ? error.status : undefined;
  if (status === 401 || status === 403)
    throw new Error(
      `${errorText(error)}. Check the source's credentials and headers in --source.config.file`,
    );
  if (status === 404) {
    throw new Error(
      `${errorText(error)}. Check that the URL is what precedes /api/v1/, and that the subcommand suits this server`,
    );
  }
  throw error;
}

async function importFrom(origin: Origin, options: ImportOptions, context: ImportContext): Promise<boolean> {
  const { client, progress, print } = context;
  const findings = new Findings((where, reason) => progress.say(`Error: ${where} is damaged: ${reason}`));
  const scope = new Scope(options, client, findings);
  const resume = resumeFileOf(origin, options, context);
  const isSelected = resume.start !== undefined && resume.start.oldestMs >= options.range.minMs;
  const source = await origin.open(scope, isSelected ? resume.start : undefined);
  try {
    if (options.format !== 'openmetrics' && source.parts.length > 0) await warnOfOverlap(client, findings);
    const plan = planLines(source, scope, client.info);
    for (const line of plan) progress.say(line);
    if (source.parts.length === 0) throw new Error(`no samples to import in ${shownUrl(options.path)}`);
    if (options.isDryRun) print('Dry run: nothing was imported.');
    const isComplete = options.isDryRun || (await copyAndVerify(source, scope, resume, options, context));
    // A server shows some things only while it is read.
    for (const line of planLines(source, scope, client.info))
      if (line.startsWith('Warning') && !plan.includes(line)) progress.say(line);
    if (findings.damage.size > 0)
      print(`Skipped damaged data in: ${[...findings.damage.keys()].join(', ')}.`);
    return isComplete && findings.damage.size === 0;
  } finally {
    source.close();
  }
}

async function warnOfOverlap(client: TransferClient, { minMs, maxMs, warnings }: Findings): Promise<void> {
  if ((await countSamples(client, { minMs: Math.max(minMs, maxMs - overlapProbeMs), maxMs }, ['up'])) === 0)
    return;
  warnings.add(
    `The cluster already has scrapes from before ${shownTime(maxMs)}. If it scraped the same targets itself, their series would get ` +
      'twice the samples; set --end to the time when it began. Samples of an earlier import are not duplicated.',
  );
}

function resumeFileOf(origin: Origin, options: ImportOptions, { progress }: ImportContext): ResumeFile {
  const { selectors, range, labels, normalizes } = options;
  const command = [
    origin.name,
    selectors,
    // The key of a server's period has its own range, so an import with --start=1y can resume although that time has moved.
    options.server === undefined ? range : undefined,
    labels,
    normalizes,
    options.replicaLabels,
    ...(origin.variant === undefined ? [] : [origin.variant]),
  ];
  return new ResumeFile(options.stateDirectory, command, (text) => progress.say(`Warning: ${text}`));
}

async function copyAndVerify(
  source: Source,
  scope: Scope,
  resume: ResumeFile,
  options: ImportOptions,
  context: ImportContext,
): Promise<boolean> {
  const { clock, progress, print } = context;
  const { selectors, saveIntervalMs = saveIntervalMsDefault } = options;
  const [{ parts }, { findings }] = [source, scope];
  resume.start = source.start;
  if (source.start !== undefined) resume.save();
  const copy = new Copy({ ...context, parts, selectors, findings, resume, saveIntervalMs });
  const resumed = copy.samples;
  if (resumed > 0) progress.say(`Resuming after ${counted(resumed, 'sample')} that an earlier run imported.`);
  const beganMs = clock.monotonicMs();
  try {
    await copy.write();
    const missing = await copy.verify();
    const outcome = { counts: await copy.flush(), resumed, elapsedMs: clock.monotonicMs() - beganMs };
    const agreements = new Map(parts.map((part) => [part, resume.tallyOf(part).agreement]));
    if (agreements.values().every((one) => one?.difference === undefined)) resume.remove();
    const failures = failureLines(missing, agreements, scope);
    for (const line of [...summaryLines(outcome, findings), ...failures]) print(line);
    if (failures.length > 0) return false;
    // Whether a server has a selected series shows only when all of it has been read.
    if (copy.samples === 0 && options.server !== undefined) {
      progress.say(`torchring: no samples to import in ${shownUrl(options.path)}`);
      return false;
    }
    for (const line of successLines(copy.samples, agreements, source, findings)) print(line);
    return true;
  } catch (error) {
    const advice =
      error instanceof Error && error.cause instanceof LostHistoryError
        ? lostAdvice
        : 'Run the same command again to resume';
    throw new Error(`the import stopped: ${errorText(error)}. ${advice}`);
  }
}
