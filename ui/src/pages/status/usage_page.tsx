import { Progress } from '@mantine/core';
import { useMemo } from 'react';
import { post } from '../../api/client.ts';
import { useApi } from '../../api/hooks.ts';
import { useMay } from '../../api/session.ts';
import { ConfirmButton } from '../../components/controls.tsx';
import { type Column, DataTable, numberColumn, textColumn } from '../../components/data_table.tsx';
import { Loaded } from '../../components/feedback.tsx';
import { Card, PageHeader, ShowMore } from '../../components/layout.tsx';
import { LabelChips, Yaml } from '../../components/values.tsx';
import { formatCount, formatSeconds, formatValue } from '../../lib/format.ts';

interface Group {
  labels: Record<string, string>;
  series: number;
  headSeries: number;
  refusedSeries: number;
  largestMetric?: { name: string; series: number };
}
interface Limit {
  match: string;
  per: string[];
  maxSeries: number;
  groupCount: number;
  groups: Group[];
}
interface User {
  name: string;
  samplesPerSecond: number;
  queries: number;
  querySeconds: number;
  droppedSamples: number;
  collidingSamples: number;
  collidingSeries?: string;
  blockedQueries: number;
}
interface Query {
  id: string;
  query: string;
  user: string;
  node: string;
  elapsedSeconds: number;
}
interface Usage {
  policy: Record<string, unknown>;
  seriesLimits: Limit[];
  users: User[];
  running: Query[];
}

const nameOf = (user: string) => user || 'No user or tenant';
const note = (text: string) => <p className="list-row muted">{text}</p>;

const userColumns: Column<User>[] = [
  textColumn('User or tenant', (row) => nameOf(row.name)),
  numberColumn(
    'Samples/s',
    (row) => row.samplesPerSecond,
    (rate) => formatValue(rate, 3),
  ),
  numberColumn('Queries', (row) => row.queries, formatCount),
  numberColumn('Query time', (row) => row.querySeconds, formatSeconds),
];

const refusalColumns: Column<User>[] = [
  textColumn('User or tenant', (row) => nameOf(row.name)),
  { ...numberColumn<User>('Dropped samples', (row) => row.droppedSamples, formatCount), width: 160 },
  { ...numberColumn<User>('Colliding samples', (row) => row.collidingSamples, formatCount), width: 160 },
  { ...numberColumn<User>('Blocked queries', (row) => row.blockedQueries, formatCount), width: 160 },
];

function Refusals({ users, policy }: Pick<Usage, 'users' | 'policy'>) {
  const rows = users.filter((row) => row.droppedSamples + row.collidingSamples + row.blockedQueries > 0);
  if (rows.length === 0 && !policy['write_relabel_configs'] && !policy['blocked_queries']) return null;
  return (
    <Card
      title="Dropped and blocked"
      aside="By write_relabel_configs and blocked_queries, in the last five minutes"
    >
      <DataTable
        label="Dropped and blocked"
        rows={rows}
        columns={refusalColumns}
        maxHeight={320}
        empty={note('Nothing was dropped or blocked.')}
      />
      <ShowMore items={rows.filter((row) => row.collidingSeries)} first={3}>
        {({ name, collidingSeries }) => (
          <p key={name} className="list-row" style={{ overflowWrap: 'anywhere' }}>
            <span>
              Several series{name && ` of ${name}`} collide as <code>{collidingSeries}</code>, so their
              samples are mixed or refused.
            </span>
          </p>
        )}
      </ShowMore>
    </Card>
  );
}

function Fill({ percent }: { percent: number }) {
  const color = percent >= 100 ? 'red' : percent >= 80 ? 'yellow' : 'teal';
  return (
    <div className="toolbar">
      <Progress aria-label="Share of the limit" value={Math.min(100, percent)} color={color} w={110} />
      {Math.floor(percent)}%
    </div>
  );
}

function LimitCard({ match, per, maxSeries, groupCount, groups }: Limit) {
  const isGrouped = per.length > 0;
  const columns = useMemo(
    (): Column<Group>[] => [
      {
        title: 'Group',
        cell: ({ labels }) => (isGrouped ? <LabelChips labels={labels} /> : 'All matching series'),
      },
      textColumn('Largest metric', ({ largestMetric: top }) =>
        top ? `${top.name} (${formatCount(top.series)})` : '',
      ),
      {
        title: 'Used',
        width: 170,
        cell: ({ series }) => <Fill percent={(100 * series) / maxSeries} />,
        sortBy: ({ series }) => series,
      },
      numberColumn('Active series', (row) => row.series, formatCount),
      {
        ...numberColumn<Group>(
          'In memory, with ended',
          (row) => row.headSeries,
          (series) => `${formatCount(series)} (${Math.floor((100 * series) / Math.max(1, maxSeries))}%)`,
        ),
        width: 200,
      },
      numberColumn('Refused', (row) => row.refusedSeries, formatCount),
    ],
    [isGrouped, maxSeries],
  );
  const empty = useMay('unrestricted')
    ? 'No active series match.'
    : 'No group consists of your series alone.';
  return (
    <Card
      title={`Limit of ${formatCount(maxSeries)} series${isGrouped ? ` per ${per.join(', ')}` : ''}`}
      aside={<code>{match}</code>}
    >
      <DataTable
        label={`Groups of ${match} by (${per.join(', ')})`}
        rows={groups}
        columns={columns}
        maxHeight={320}
        empty={note(empty)}
      />
      {groupCount > groups.length &&
        note(`The fullest ${formatCount(groups.length)} of ${formatCount(groupCount)} groups are listed.`)}
    </Card>
  );
}

function RunningQuery({ id, query, user, node, elapsedSeconds }: Query) {
  const text = <code style={{ overflowWrap: 'anywhere' }}>{query}</code>;
  return (
    <div className="list-row toolbar">
      <div style={{ flex: 1 }}>
        {text}
        <p className="muted">
          {nameOf(user)} · {node} · {formatSeconds(elapsedSeconds)}
        </p>
      </div>
      <ConfirmButton
        label="Cancel query"
        title="Cancel this query?"
        action={() => post('admin/queries/cancel', { id })}
      >
        {text} stops, and its client gets an error.
      </ConfirmButton>
    </div>
  );
}

/** A value in YAML's flow style. */
function flow(value: unknown): string {
  if (Array.isArray(value)) return `[${value.map(flow).join(', ')}]`;
  if (value instanceof Object)
    return `{${Object.entries(value)
      .map(([key, item]) => `${key}: ${flow(item)}`)
      .join(', ')}}`;
  const text = String(value);
  return /^\w+$/.test(text) ? text : `'${text.replaceAll("'", "''")}'`;
}

function Policy({ policy }: Pick<Usage, 'policy'>) {
  const lines = Object.entries(policy).flatMap(([key, value]) => {
    if (!Array.isArray(value)) return `${key}: ${flow(value)}`;
    return value.length === 0 ? [] : [`${key}:`, ...value.map((entry) => `  - ${flow(entry)}`)];
  });
  return (
    <Card
      title="Policy in force"
      padded={lines.length > 0}
      aside={useMay('unrestricted') ? undefined : 'Without entries that name the series of others'}
    >
      {lines.length > 0 ? (
        <Yaml text={lines.join('\n')} />
      ) : (
        note('No entries. Series limits and tenants are set in --policy.file.')
      )}
    </Card>
  );
}

export function UsagePage() {
  const query = useApi<Usage>('status/usage', {}, { refreshMs: 3_000 });
  return (
    <>
      <PageHeader
        title="Usage"
        description="How full the series limits are, and who writes and queries, on all nodes."
      />
      <Loaded query={query} what="usage">
        {({ policy, seriesLimits, users, running }) => (
          <>
            <ShowMore items={seriesLimits} first={10}>
              {(limit, at) => <LimitCard key={at} {...limit} />}
            </ShowMore>
            <Card title="Users and tenants" aside="Remote write, OTLP and queries in the last five minutes">
              <DataTable
                label="Users and tenants"
                rows={users}
                columns={userColumns}
                maxHeight={400}
                empty={note('No recent writes or queries.')}
              />
            </Card>
            <Refusals users={users} policy={policy} />
            <Card title="Running queries" aside="Including queued ones, longest first">
              <ShowMore items={running} first={10}>
                {(one) => <RunningQuery key={one.id} {...one} />}
              </ShowMore>
              {running.length === 0 && note('No query is running.')}
            </Card>
            <Policy policy={policy} />
          </>
        )}
      </Loaded>
    </>
  );
}
