import { Activity } from 'lucide-react';
import { Link } from 'wouter';
import { useApi } from '../../api/hooks.ts';
import { type Column, DataTable, numberColumn, textColumn } from '../../components/data_table.tsx';
import { Empty, Loaded } from '../../components/feedback.tsx';
import { Card, PageHeader } from '../../components/layout.tsx';
import { ExpressionLink } from '../../components/values.tsx';
import { formatCount, formatSeconds, formatValue } from '../../lib/format.ts';
import { formatDuration } from '../../lib/time.ts';
import { dashboardPath, useCatalog } from '../dashboards/catalog.ts';

interface Query {
  query: string;
  rangeSeconds: number;
  source: string;
  dashboard?: { uid: string; title: string; panelId: string; panelTitle: string };
}
interface RunningQuery extends Query {
  node: string;
  elapsedSeconds: number;
}
interface QueryCost extends Query {
  count: number;
  errors: number;
  totalSeconds: number;
  maxSeconds: number;
  samples: number;
}

const queryColumn: Column<Query> = {
  title: 'Query',
  width: '2fr',
  sortBy: ({ query }) => query,
  cell: ({ query, rangeSeconds }) => (
    <>
      <ExpressionLink expr={query} tab={rangeSeconds ? 'graph' : 'table'} />
      <p className="muted">{rangeSeconds ? `${formatDuration(rangeSeconds * 1000, 2)} range` : 'Instant'}</p>
    </>
  ),
};

/** A link, if the cluster has a dashboard with that UID. Older Grafana versions send no titles. */
function DashboardName({ uid, title, panelId, panelTitle }: NonNullable<Query['dashboard']>) {
  const known = useCatalog().data?.data.dashboards.find((entry) => entry.uid === uid);
  const panel = panelTitle || panelId;
  return (
    <p>
      Dashboard{' '}
      {known ? <Link href={dashboardPath(uid)}>{title || known.title}</Link> : <b>{title || uid}</b>}
      {!known && title && ` (${uid})`}
      {panel && `, panel ${panel}`}
    </p>
  );
}

const sourceColumn: Column<Query> = {
  title: 'Source',
  sortBy: ({ source, dashboard }) => (dashboard ? `Dashboard ${dashboard.title || dashboard.uid}` : source),
  cell: ({ source, dashboard }) => (
    <>
      {dashboard && <DashboardName {...dashboard} />}
      <p className="muted">{source}</p>
    </>
  ),
};

const runningColumns: Column<RunningQuery>[] = [
  queryColumn,
  sourceColumn,
  textColumn('Node', (row) => row.node, 120),
  numberColumn('Elapsed', (row) => row.elapsedSeconds, formatSeconds),
];

const costColumns: Column<QueryCost>[] = [
  queryColumn,
  sourceColumn,
  numberColumn('Runs', (row) => row.count, formatCount, 56),
  numberColumn('Errors', (row) => row.errors, formatCount, 56),
  numberColumn(
    'Samples',
    (row) => row.samples,
    (count) => formatValue(count, 3),
    68,
  ),
  numberColumn('Average', (row) => row.totalSeconds / row.count, formatSeconds, 68),
  numberColumn('Slowest', (row) => row.maxSeconds, formatSeconds, 68),
  numberColumn('Total', (row) => row.totalSeconds, formatSeconds, 68),
];

export function QueryActivityPage() {
  const query = useApi<{ running: RunningQuery[]; top: QueryCost[] }>(
    'status/queries',
    {},
    { refreshMs: 3_000 },
  );
  return (
    <>
      <PageHeader
        title="Query activity"
        description="Queries from dashboards, API clients and rules, on all nodes."
      />
      <Loaded query={query} what="query activity">
        {({ running, top }) => (
          <>
            <Card title="Running now">
              <DataTable
                label="Running queries"
                rows={running}
                columns={runningColumns}
                maxHeight={300}
                empty={<p className="list-row muted">No query is running.</p>}
              />
            </Card>
            <Card title="Most expensive" aside="In the last 30 to 60 minutes. Select a heading to sort.">
              <DataTable
                label="Most expensive queries"
                rows={top}
                columns={costColumns}
                largestFirst={costColumns.at(-1)}
                empty={
                  <Empty icon={Activity} title="No recent queries">
                    Queries appear here when they finish.
                  </Empty>
                }
              />
            </Card>
          </>
        )}
      </Loaded>
    </>
  );
}
