/**
 * The parts of a configuration that its hash leaves out: secrets, because the API shows that hash, and target files, because
 * they change without a reload. Nodes exchange only short, keyed digests of them.
 */

import { createHmac } from 'node:crypto';
import { crc32 } from 'node:zlib';
import type { GroupMessage } from '../../actors/index.ts';
import type { ClusterOptions } from '../../cluster/index.ts';
import { CodedError, endsStep, inSlices, Pace, type Steps, systemClock } from '../../lib/base/index.ts';
import { digestOf } from '../../lib/config/index.ts';
import type { FileReader } from './config.ts';
import type { ConfigSummary } from './config_summary.ts';
import type { LoadedConfig } from './load_config.ts';

/** Enough to notice a difference, and too short to confirm a guess among many. */
const digestLength = 6;
const secretFileField = /(?:password|secret|key|token|url|id)File$/i;
/** Certificates and the tokens of service accounts are usually issued for each machine. */
const perMachineField = /^(?:tlsConfig|bearerTokenFile|serviceDiscoveryConfigs)$/;

/** In the order of the fields. */
function secretFilesIn(value: unknown): string[] {
  if (typeof value !== 'object' || value === null) return [];
  return Object.entries(value).flatMap(([field, item]) => {
    if (perMachineField.test(field)) return [];
    return typeof item === 'string' && item !== '' && secretFileField.test(field)
      ? item
      : secretFilesIn(item);
  });
}

const digestsOfGroups = new WeakMap<GroupMessage, number>();

/** A sum over the targets, so that neither their order nor the file's path matters. */
function* digestOfGroups(groups: readonly GroupMessage[]): Steps<number> {
  let [sum, count] = [0, 0];
  for (const group of groups) {
    let digest = digestsOfGroups.get(group);
    if (digest === undefined) {
      const labels = group.labels.filter((_, at, all) => all[at - (at % 2)] !== '__meta_filepath');
      digest = 0;
      for (const target of group.targets) {
        digest = (digest + crc32(`${labels}\n${target}`)) % 2 ** 32;
        if (endsStep(count++)) yield;
      }
      digestsOfGroups.set(group, digest);
    }
    sum = (sum + digest) % 2 ** 32;
  }
  return sum;
}

export interface PrivateSources {
  readonly config: Pick<LoadedConfig, 'prometheus' | 'alertmanager' | 'secretDigests'>;
  /** By job. */
  readonly fileTargets: ReadonlyMap<string, readonly GroupMessage[]>;
  readonly files: Pick<FileReader, 'readText'>;
  readonly key: string | undefined;
}

/** Undefined while the secret changes: nodes with different keys would seem to differ in everything. */
export const digestKey = ({ clusterName, secret, previousSecret }: ClusterOptions): string | undefined =>
  previousSecret === undefined ? `${clusterName}\n${secret}` : undefined;

export async function privateSummary({
  config,
  fileTargets,
  files,
  key,
}: PrivateSources): Promise<ConfigSummary> {
  if (key === undefined) throw new CodedError('unavailable', 'the cluster secret is being changed');
  const { prometheus, alertmanager, secretDigests } = config;
  const texts = new Map<string, string | undefined>();
  const summary: ConfigSummary[number][] = [];
  const add = (kind: ConfigSummary[number][0], name: string, value: unknown): void => {
    const digest = createHmac('sha256', key)
      .update(`${name}\n${digestOf(value)}`)
      .digest('hex');
    summary.push([kind, name, digest.slice(0, digestLength)]);
  };
  const secretsOf = async (kind: string, name: string, settings: unknown): Promise<unknown[]> => {
    const paths = secretFilesIn(settings);
    for (const path of paths)
      if (!texts.has(path)) texts.set(path, (await files.readText(path).catch(() => undefined))?.trim());
    return [secretDigests.get(`${kind}/${name}`), ...paths.map((path) => texts.get(path))];
  };
  for (const job of prometheus.scrapeConfigs)
    if (secretDigests.has(`scrape jobs/${job.jobName}`))
      add('secrets of scrape jobs', job.jobName, await secretsOf('scrape jobs', job.jobName, job));
  const { alerting, remoteWrite, remoteRead, tracing } = prometheus;
  for (const [name, settings] of Object.entries({
    alerting,
    remote_write: remoteWrite,
    remote_read: remoteRead,
    tracing,
  }))
    add('secrets of sections', name, await secretsOf('sections', name, settings));
  if (alertmanager !== undefined)
    add(
      'secrets of files',
      'alertmanager.yml',
      await secretsOf('files', 'alertmanager.yml', alertmanager.receivers),
    );
  for (const [job, groups] of fileTargets)
    if (secretDigests.has(`scrape jobs/${job}`))
      add(
        'target files of scrape jobs',
        job,
        await inSlices(digestOfGroups(groups), new Pace(systemClock, new AbortController().signal)),
      );
  return summary;
}
