/** The output of `torchring cluster status`: problems first, then tables. */

import { shownBytes } from '../../../bulk/migrate/index.ts';
import { formatDuration } from '../../../lib/model/index.ts';
import type {
  ClusterMemberView,
  ClusterOverview,
  MovementView,
  StatusProblem,
} from '../../../server/api/index.ts';

/** As on the UI's cluster page and in the problems. The API and the metrics keep gossip's terms. */
const stateWords: Readonly<Record<string, string>> = {
  alive: 'up',
  suspect: 'suspect',
  dead: 'down',
  left: 'stopped',
};

const isThere = ({ state }: ClusterMemberView): boolean => state === 'alive' || state === 'suspect';

export function statusText(view: ClusterOverview, nowMs: number): string {
  const { name, leader, shards, version, controlGroup, verdict } = view;
  const members = view.members.filter(({ status }) => status !== 'forgotten');
  const there = members.filter(isThere).length;
  // The list lacks members that have been down since all nodes restarted.
  const down = verdict.problems.flatMap(({ code, nodes }) =>
    code === 'node_down' || code === 'node_maintenance' ? nodes : [],
  );
  const all = new Set([...members.map(({ id }) => id), ...down]).size;
  const nodes = there === all ? count(there, 'node') : `${there} of ${count(all, 'node')}`;
  const led = leader === null ? 'no leader' : `led by ${leader}`;
  const summary = `${nodes}, ${led} in term ${controlGroup?.term ?? 0}, ${count(shards.length, 'shard')}, table version ${version}`;
  return [
    `${name}: ${verdict.summary}`,
    ...verdict.problems.flatMap(problemLines),
    ...(verdict.notes ?? []).flatMap(problemLines),
    '',
    summary,
    ...takeoverLines(view),
    '',
    membersText(view, nowMs),
    '',
    ...prometheusFileLines(members),
    movementsText(view),
  ].join('\n');
}

/** While the takeover is a problem, that has the same text. */
function takeoverLines({ takeover, verdict }: ClusterOverview): string[] {
  const isShown = verdict.problems.some(({ code }) => code.startsWith('takeover_'));
  return takeover === undefined || isShown ? [] : [`${takeover.summary}.`];
}

function prometheusFileLines(members: readonly ClusterMemberView[]): string[] {
  const sizes = members.flatMap(({ id, prometheusBytes }) =>
    prometheusBytes === undefined ? [] : [`${shownBytes(prometheusBytes)} on ${id}`],
  );
  return sizes.length === 0 ? [] : [`Prometheus' files are kept as the way back: ${sizes.join(', ')}.`];
}

export function problemLines({ severity, scope, nodes, reason, code, remedy }: StatusProblem): string[] {
  const reporters = scope === 'node' ? ` (${nodes.join(', ')})` : '';
  // A reason may quote the response of another server, which must not control the terminal.
  const line = `  ${severity}${reporters}: ${reason.replace(/\p{Cc}+/gu, ' ')} [${code}]`;
  return severity === 'note' ? [line] : [line, `    ${remedy}`];
}

export function membersText({ members, leader, controlGroup }: ClusterOverview, nowMs: number): string {
  const shown = members.filter((member) => member.status !== 'forgotten' || isThere(member));
  const rows = shown.map((member) => [
    member.id,
    stateText(member),
    ago(member.since, nowMs),
    member.id === leader ? 'leader' : (controlGroup?.voters.includes(member.id) ?? false) ? 'voter' : '-',
    String(member.shards),
    member.zone || '-',
    member.httpAddress,
    member.version,
  ]);
  return table(['NODE', 'STATE', 'SINCE', 'RAFT', 'SHARDS', 'ZONE', 'HTTP', 'VERSION'], rows);
}

function stateText({ state, status, isStarting, isDemoted, maintenanceUntil }: ClusterMemberView): string {
  return [
    isStarting === true ? 'starting' : (stateWords[state] ?? state),
    ...(status === 'active' ? [] : [status]),
    ...(isDemoted === true ? ['demoted'] : []),
    ...(maintenanceUntil === undefined ? [] : [`maintenance until ${maintenanceUntil.replace(/\.\d+/, '')}`]),
  ].join(', ');
}

export function shardsText({ shards }: ClusterOverview): string {
  const rows = shards.map(({ shard, owner, epoch, holders }) => [
    String(shard),
    owner,
    String(epoch),
    holders.filter((holder) => holder !== owner).join(' ') || '-',
  ]);
  return table(['SHARD', 'OWNER', 'EPOCH', 'PENDING HANDOFF'], rows);
}

/** Grouped by pair of nodes, because single shards are too many to read. */
function movementsText({ movements }: ClusterOverview): string {
  if (movements.length === 0) return 'No shard transfers are in progress.';
  const pairs = Map.groupBy(movements, ({ from, to }) => JSON.stringify([from, to]));
  const rows = [...pairs.values()].map((moves) => {
    const [{ from, to, waiting }] = moves as [MovementView];
    const hasStarted = moves.some(({ progress }) => progress !== null);
    const state = waiting ? 'waiting' : hasStarted ? 'sending' : 'queued';
    return [from, to, String(moves.length), sentText(moves), rateText(moves), timeLeft(moves), state];
  });
  return table(['DATA FROM', 'TO', 'SHARDS LEFT', 'SENT', 'RATE', 'TIME LEFT', 'STATE'], rows);
}

function sentText(moves: readonly MovementView[]): string {
  const known = moves.flatMap(({ progress }) => (progress === null ? [] : [progress]));
  if (known.length === 0) return '-';
  const done = known.reduce((sum, { bytesDone }) => sum + bytesDone, 0);
  const total = known.reduce((sum, { bytesDone, bytesTotal }) => sum + (bytesTotal ?? bytesDone), 0);
  return `${megabytes(done)} of ${megabytes(total)} MB`;
}

/** Each transfer reports the rate of its whole pair of nodes. */
function rateText(moves: readonly MovementView[]): string {
  const [rate] = moves.flatMap(({ progress }) => progress?.bytesPerSecond ?? []);
  return rate === undefined ? '-' : `${megabytes(rate)} MB/s`;
}

const megabytes = (bytes: number): string => (bytes / 1e6).toFixed(bytes < 1e7 ? 1 : 0);

/** The estimated time until all of these transfers end. */
export function timeLeft(moves: readonly MovementView[]): string {
  const seconds = moves.flatMap(({ progress }) => progress?.secondsLeft ?? []);
  return seconds.length === 0 ? '-' : formatDuration(Math.max(1, ...seconds) * 1000);
}

export function table(head: readonly string[], rows: readonly (readonly string[])[]): string {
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
