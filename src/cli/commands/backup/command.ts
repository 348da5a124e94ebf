/** `torchring backup`: creates, lists, verifies and deletes backups. */

import type { Command } from 'commander';
import {
  blocksOf,
  createBackup,
  type Deletion,
  deleteBackups,
  type Repository,
  surplusBackups,
  totalOf,
  verifyBackup,
} from '../../../bulk/backup/index.ts';
import { counted, Progress, shownBytes } from '../../../bulk/migrate/index.ts';
import { errorText, systemClock } from '../../../lib/base/index.ts';
import type { TransferClient } from '../../../storage/transfer/index.ts';
import { documentKinds, documentsOf } from '../../../storage/transfer/index.ts';
import { secretFileOption } from '../../client/signing_keys.ts';
import type { Cli } from '../../command.ts';
import {
  addNodeCommand,
  httpConfigOption,
  type QueriedNodeValues,
  queriedNode,
  urlOption,
  wholeNumber,
} from '../../options.ts';
import { withCluster } from '../history/options.ts';
import { checkFirstWord, sharedBucketWarning } from './location.ts';
import {
  addLocation,
  backupOption,
  contentsOf,
  type LocationValues,
  reporterOf,
  withRepository,
} from './options.ts';

interface Values extends LocationValues, QueriedNodeValues {
  readonly full?: boolean;
  readonly keep?: number;
  readonly backup?: string;
  readonly json?: boolean;
}

interface Session {
  readonly repository: Repository;
  readonly values: Values;
  readonly progress: Progress;
  readonly cli: Cli;
}

const failuresShownMax = 10;
const deletionPostponed = 'a backup is running, or was interrupted in the last 10 minutes';

export function register(program: Command, cli: Cli): void {
  const parent = program.command('backup').description('Back up a running cluster, and manage its backups');
  parent.hook('preSubcommand', () => {
    const note = checkFirstWord(parent);
    if (note !== undefined) cli.error(`${note}\n`);
  });
  const [urlFlags, , url] = urlOption;
  addLocation(parent.command('create', { isDefault: true }))
    .description('Make a backup; what earlier ones contain is not copied again (the default command)')
    .option(urlFlags, 'HTTP address of any node, or several separated by commas.', url)
    .option(...httpConfigOption)
    .option(...secretFileOption)
    .option(
      '--keep <count>',
      "Afterwards, delete all but this many of the cluster's backups.",
      wholeNumber(1, 1e6),
    )
    .option('--full', 'Read and upload everything again, which replaces damaged blocks.')
    .action((location: string, values: Values) =>
      withCluster(values, cli, async (client, progress) => {
        const warning = await sharedBucketWarning(location, queriedNode(values));
        if (warning !== undefined) progress.say(warning);
        return withRepository(location, values, (repository) =>
          create(client, { repository, values, progress, cli }),
        );
      }),
    );
  addNodeCommand(
    parent,
    'forget-schedule',
    'Stop expecting regular backups, which ends the warning backup_overdue',
  )
    .option(...secretFileOption)
    .action((values: Values) =>
      withCluster(values, cli, async (client) => {
        await client.report('backupsEnded');
        cli.out('The cluster expects no further backups, until they come regularly again\n');
        return true;
      }),
    );
  const offline = (name: string, work: (session: Session) => Promise<boolean>): Command =>
    addLocation(parent.command(name)).action(async (location: string, values: Values) => {
      const progress = new Progress(cli.error, systemClock, process.stderr.isTTY === true);
      const run = (repository: Repository): Promise<boolean> => work({ repository, values, progress, cli });
      const isDone = await withRepository(location, values, run).catch((error: unknown) =>
        progress.say(`torchring: ${errorText(error)}`),
      );
      if (!isDone) cli.setExitCode(1);
    });
  offline('list', list).description('List the backups, the oldest first').option('--json', 'Print JSON.');
  offline('verify', verify)
    .description('Read every block of a backup and check its checksum; exits with 1 if one is damaged')
    .option(...backupOption);
  offline('delete', remove)
    .description('Delete a backup, and the blocks that no other backup uses')
    .requiredOption(backupOption[0], 'The backup to delete.');
}

async function create(
  client: TransferClient,
  { repository, values, progress, cli }: Session,
): Promise<boolean> {
  const options = {
    isFull: values.full === true,
    reporter: reporterOf(progress, 'Backing up'),
    clock: systemClock,
  };
  const { manifest, uploaded, rangesRead } = await createBackup(client, repository, options);
  progress.clear();
  cli.out(`Created backup ${manifest.name}: ${contentsOf(manifest)}\n`);
  const read = `Read ${rangesRead} of ${counted(manifest.ranges.length, 'time range')}`;
  cli.out(
    `${read} and uploaded ${counted(uploaded.length, 'block')} (${shownBytes(totalOf(uploaded).bytes)})\n`,
  );
  // The backup is complete either way, and a node of 0.10 refuses the report.
  await client
    .report('backupSucceeded')
    .catch((error: unknown) =>
      progress.say(`Warning: the cluster has not recorded the backup: ${errorText(error)}`),
    );
  if (values.keep === undefined) return true;
  const surplus = surplusBackups(await repository.names(), manifest.name, values.keep);
  const deletion = await deleteBackups(repository, surplus, systemClock);
  if (deletion === undefined) progress.say(`Older backups are kept until the next run: ${deletionPostponed}`);
  else {
    cli.out(
      `Deleted ${counted(deletion.backups, 'older backup')} and freed ${shownBytes(deletion.freedBytes)}\n`,
    );
    reportFailures(deletion, progress);
  }
  return true;
}

function reportFailures({ failures, unusedBlocksLeft }: Deletion, progress: Progress): void {
  for (const failure of failures.slice(0, failuresShownMax)) progress.say(`torchring: ${failure}`);
  if (failures.length > failuresShownMax)
    progress.say(`${counted(failures.length - failuresShownMax, 'more deletion')} failed`);
  if (unusedBlocksLeft > 0)
    progress.say(`The next deletion retries ${counted(unusedBlocksLeft, 'unused block')}`);
}

async function list({ repository, values, progress, cli }: Session): Promise<boolean> {
  const names = await repository.names();
  const backups: object[] = [];
  for (const name of names) {
    const manifest = await repository
      .manifest(name)
      .catch((error: unknown) => progress.say(errorText(error)));
    if (manifest === undefined) continue;
    const { clusterId, startedMs, silences, pushedGroups } = manifest;
    backups.push({
      name,
      clusterId,
      startedAt: new Date(startedMs),
      ...totalOf(blocksOf(manifest)),
      silences: silences.length,
      pushedGroups: pushedGroups.length,
      ...Object.fromEntries(
        documentKinds.map(({ field }) => [`${field}s`, documentsOf(manifest, field).length]),
      ),
    });
    if (!values.json) cli.out(`${name}  ${contentsOf(manifest)}\n`);
  }
  if (values.json) cli.out(`${JSON.stringify({ backups }, undefined, 2)}\n`);
  else if (names.length === 0) progress.say(`There is no backup in ${repository.store.location}`);
  return backups.length === names.length;
}

async function verify({ repository, values, progress, cli }: Session): Promise<boolean> {
  const manifest = await repository.manifest(await repository.choose(values.backup));
  const damaged = await verifyBackup(repository, manifest, reporterOf(progress, 'Verifying'));
  if (damaged > 0) {
    const advice = '"torchring backup --full" writes those again whose samples are unchanged in the cluster';
    throw new Error(`backup ${manifest.name} has ${counted(damaged, 'damaged block')}; ${advice}`);
  }
  progress.clear();
  cli.out(`Backup ${manifest.name} is intact: ${contentsOf(manifest)}\n`);
  return true;
}

async function remove({ repository, values, progress, cli }: Session): Promise<boolean> {
  const name = await repository.choose(values.backup);
  const deletion = await deleteBackups(repository, [name], systemClock);
  if (deletion === undefined) throw new Error(`nothing was deleted: ${deletionPostponed}`);
  if (deletion.backups > 0) cli.out(`Deleted backup ${name} and freed ${shownBytes(deletion.freedBytes)}\n`);
  reportFailures(deletion, progress);
  return deletion.failures.length === 0;
}
