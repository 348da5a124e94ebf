/** The output of `torchring cluster status`: problems first, then tables. */
import type { ClusterMemberView, ClusterView, MovementView } from '../api/index.ts';
import { formatDuration } from '../model/index.ts';

const isThere = ({ state }: ClusterMemberView): boolean => state === 'alive' || state === 'suspect';

/** One sentence per problem, worst first. */
export function clusterProblems(view: ClusterView, nowMs: number): string[] {
  const problems: string[] = [];
  if (view.controlGroup === null) problems.push('the cluster is waiting for more nodes to bootstrap');
  else if (view.frozen) problems.push(frozenText(view, view.controlGroup.voters));
  else if (view.leader === null) problems.push('the cluster has no leader');
  else if (view.version === 0) problems.push('there is no shard table yet');
  for (const member of view.members) {
    if (!isThere(member)) problems.push(...absence(view, member, nowMs));
  }
  // The nodes' own report names the differences. Hashes are comparable within one release only.
  if (view.problems?.some(({ code }) => code === 'config_mismatch')) return problems;
  return [
    ...problems,
    ...[...Map.groupBy(view.members, ({ version }) => version).values()].flatMap(configurations),
  ];
}

function frozenText({ members, notifier }: ClusterView, voters: readonly string[]): string {
  const there = new Set(members.filter(isThere).map(({ id }) => id));
  const away = voters.filter((voter) => !there.has(voter));
  const who = away.length === 0 ? '' : ` (down: ${away.join(', ')})`;
  const count = `${voters.length - away.length} of ${voters.length} voters are up${who}`;
  const paged =
    notifier === null
      ? 'Notifications are on hold'
      : `${notifier} sends notifications; duplicates are possible`;
  return `No quorum, ${count}: shard placement is frozen. ${paged}`;
}

/** A node that stopped cleanly with no pending handoff is not a problem. */
function absence(
  { movements }: ClusterView,
  { id, state, since }: ClusterMemberView,
  nowMs: number,
): string[] {
  const missing = movements.filter(({ from, handover }) => handover && from === id).length;
  if (state === 'left' && missing === 0) return [];
  const what = missing === 0 ? '' : `; its data for ${count(missing, 'shard')} is unavailable`;
  return [`${id} ${state === 'left' ? 'left' : 'went down'} ${ago(since, nowMs)} ago${what}`];
}

function configurations(members: readonly ClusterMemberView[]): string[] {
  const byHash = new Map<string, string[]>();
  for (const member of members.filter(isThere)) {
    byHash.set(member.configHash, [...(byHash.get(member.configHash) ?? []), member.id]);
  }
  if (byHash.size < 2) return [];
  const groups = [...byHash.values()].map((ids) => ids.join(', '));
  return [`nodes have different configurations: ${groups.join(' | ')}`];
}

export function statusText(view: ClusterView, problems: readonly string[], nowMs: number): string {
  const { name, members, leader, shards, version, controlGroup } = view;
  const there = members.filter(isThere).length;
  const nodes =
    there === members.length ? count(there, 'node') : `${there} of ${count(members.length, 'node')}`;
  const led = leader === null ? 'no leader' : `led by ${leader}`;
  const summary = `${nodes}, ${led} in term ${controlGroup?.term ?? 0}, ${count(shards.length, 'shard')}, table version ${version}`;
  const reported = view.problems ?? [];
  const total = problems.length + reported.filter(({ severity }) => severity === 'error').length;
  return [
    `${name}: ${total === 0 ? 'all is well' : count(total, 'problem')}`,
    ...problems.map((problem) => `  ! ${problem}`),
    ...reportedLines(reported),
    '',
    summary,
    '',
    membersText(view, nowMs),
    '',
    movementsText(view),
  ].join('\n');
}

/** One line per distinct problem, naming every node that reports it. */
function reportedLines(reported: NonNullable<ClusterView['problems']>): string[] {
  const groups = Map.groupBy(reported, ({ message, code }) => `${message} [${code}]`);
  return [...groups].map(
    ([text, same]) => `  ${same[0]?.severity} (${same.map(({ node }) => node).join(', ')}): ${text}`,
  );
}

export function membersText({ members, leader, controlGroup }: ClusterView, nowMs: number): string {
  const rows = members.map((member) => [
    member.id,
    member.status === 'active' ? member.state : `${member.state}, ${member.status}`,
    ago(member.since, nowMs),
    member.id === leader ? 'leads' : (controlGroup?.voters.includes(member.id) ?? false) ? 'votes' : '-',
    String(member.shards),
    member.zone || '-',
    member.httpAddress,
    member.version,
  ]);
  return table(['NODE', 'STATE', 'SINCE', 'GROUP', 'SHARDS', 'ZONE', 'HTTP', 'VERSION'], rows);
}

export function shardsText({ shards }: ClusterView): string {
  const rows = shards.map(({ shard, owner, epoch, holders }) => [
    String(shard),
    owner,
    String(epoch),
    holders.filter((holder) => holder !== owner).join(' ') || '-',
  ]);
  return table(['SHARD', 'OWNER', 'EPOCH', 'PENDING HANDOFF'], rows);
}

/** Grouped by pair of nodes, because single shards are too many to read. */
function movementsText({ movements }: ClusterView): string {
  if (movements.length === 0) return 'No shard transfers are in progress.';
  const pairs = Map.groupBy(movements, ({ from, to }) => JSON.stringify([from, to]));
  const rows = [...pairs.values()].map((moves) => {
    const [{ from, to, waiting }] = moves as [MovementView];
    return [from, to, String(moves.length), sentText(moves), timeLeft(moves), waiting ? 'waits' : 'moves'];
  });
  return table(['DATA FROM', 'TO', 'SHARDS LEFT', 'SENT', 'TIME LEFT', 'STATE'], rows);
}

function sentText(moves: readonly MovementView[]): string {
  const known = moves.flatMap(({ progress }) => (progress === null ? [] : [progress]));
  if (known.length === 0) return '-';
  const done = known.reduce((sum, { bytesDone }) => sum + bytesDone, 0);
  const total = known.reduce((sum, { bytesDone, bytesTotal }) => sum + (bytesTotal ?? bytesDone), 0);
  return `${megabytes(done)} of ${megabytes(total)} MB`;
}

const megabytes = (bytes: number): string => (bytes / 1e6).toFixed(bytes < 1e7 ? 1 : 0);

/** The estimated time until all of these transfers end. */
export function timeLeft(moves: readonly MovementView[]): string {
  const seconds = moves.flatMap(({ progress }) => progress?.secondsLeft ?? []);
  return seconds.length === 0 ? '-' : formatDuration(Math.max(1, ...seconds) * 1000);
}

function table(head: readonly string[], rows: readonly (readonly string[])[]): string {
  const widths = head.map((title, column) =>
    Math.max(title.length, ...rows.map((row) => row[column]?.length ?? 0)),
  );
  return [head, ...rows]
    .map((row) =>
      row
        .map((cell, column) => cell.padEnd(widths[column] ?? 0))
        .join('  ')
        .trimEnd(),
    )
    .join('\n');
}

export const count = (number: number, what: string): string => `${number} ${what}${number === 1 ? '' : 's'}`;

/** In whole seconds, and never negative, because clocks differ. */
function ago(since: string, nowMs: number): string {
  const seconds = Math.max(0, Math.round((nowMs - Date.parse(since)) / 1000));
  return formatDuration(seconds * 1000);
}
