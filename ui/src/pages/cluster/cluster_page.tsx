import './cluster.css';
import { Progress, Stack } from '@mantine/core';
import { Server } from 'lucide-react';
import { useApi, useCluster } from '../../api/hooks.ts';
import type { Cluster } from '../../api/types.ts';
import { type Column, DataTable, numberColumn, textColumn } from '../../components/data_table.tsx';
import { Empty, Loaded, Notice } from '../../components/feedback.tsx';
import { Card, PageHeader, ShowMore } from '../../components/layout.tsx';
import { nodeColor } from '../../lib/colors.ts';
import { formatBytes, plural } from '../../lib/format.ts';
import { formatDuration } from '../../lib/time.ts';
import { BucketCard } from './bucket_card.tsx';
import { useCapacity } from './capacity.ts';
import { CapacityCard } from './capacity_card.tsx';
import { GapsCard } from './gaps_card.tsx';
import { currentMembers, isUp, joinedProblems, toneOf } from './health.ts';
import { type Route, routesOf } from './moves.ts';
import { NodeCard } from './node_card.tsx';
import type { NodeUsage } from './node_usage.tsx';
import { ShardMap } from './shard_map.tsx';
import { isBeforeTakeover, TakeoverCard } from './takeover_card.tsx';

const moveColumns: Column<Route>[] = [
  textColumn('Transfer', ({ from, to }) => `${from} → ${to}`),
  numberColumn('Shards', ({ shards }) => shards, String, 60),
  numberColumn('Handoffs', ({ handoffs }) => handoffs, String, 70),
  { title: 'Progress', width: '2fr', cell: (move) => <MoveProgress move={move} /> },
];

const placementColumns: Column<NonNullable<Cluster['placement']>[number]>[] = [
  textColumn('Job', ({ job }) => job),
  textColumn('Spread by', ({ labels }) => labels.join(', ')),
  textColumn('State', ({ settled }) => (settled ? 'In force' : 'Waiting for all nodes')),
];

function summary(cluster: Cluster): string {
  const members = currentMembers(cluster);
  // The list lacks members that have been down since all nodes restarted.
  const down = cluster.verdict.problems.flatMap(({ code, nodes }) => (code === 'node_down' ? nodes : []));
  const all = new Set([...members.map(({ id }) => id), ...down]).size;
  const isShadow = cluster.problems?.some(
    ({ code, node }) => code === 'shadow_mode' && node === cluster.notifier,
  );
  const sender = cluster.takeover && isBeforeTakeover(cluster.takeover) ? 'Prometheus' : cluster.notifier;
  const paging = isShadow ? 'shadow mode' : `${sender ?? 'no node'} sends notifications`;
  return `${cluster.name} · ${members.filter(isUp).length} of ${plural(all, 'node')} up · ${paging}`;
}

export function ClusterPage() {
  const query = useCluster(1_500);
  return (
    <>
      <PageHeader title="Cluster" description={query.data && summary(query.data.data)} />
      <Loaded query={query} what="the cluster state">
        {(cluster) => <Overview cluster={cluster} isCurrent={!query.isError} />}
      </Loaded>
    </>
  );
}

function Overview({ cluster, isCurrent }: { cluster: Cluster; isCurrent: boolean }) {
  const usage = useApi<NodeUsage[]>('status/nodes', {}, { refreshMs: 5_000 }).data?.data;
  const members = currentMembers(cluster);
  const capacity = useCapacity().data?.data;
  const nodes = members.map((member, index) => ({
    member,
    color: nodeColor(index),
    usage: usage?.find(({ node }) => node === member.id && isUp(member)),
    limits: capacity?.nodes.find(({ node }) => node === member.id)?.now,
  }));
  const { shards, movements } = cluster;
  const spread = cluster.placement?.filter(({ labels }) => labels.length > 0) ?? [];
  return (
    <>
      <Problems cluster={cluster} isCurrent={isCurrent} />
      {cluster.verdict.notes && (
        <Notice tone="neutral" title="Notes">
          {cluster.verdict.notes.map(({ nodes, reason }) => (
            <p key={reason}>
              {reason} ({nodes.join(', ')})
            </p>
          ))}
        </Notice>
      )}
      {cluster.takeover && (
        <TakeoverCard
          takeover={cluster.takeover}
          isShadow={cluster.problems?.some(({ code }) => code === 'shadow_mode')}
        />
      )}
      <div className="node-cards">
        {nodes.map((node) => (
          <NodeCard key={node.member.id} cluster={cluster} {...node} />
        ))}
      </div>
      {capacity && (
        <CapacityCard
          capacity={capacity}
          nodes={nodes.flatMap(({ usage, ...node }) => (usage ? { ...node, usage } : []))}
        />
      )}
      <Card
        title="Shards"
        aside={
          movements.length === 0
            ? 'No shard transfers are in progress'
            : `${plural(movements.length, 'transfer')} pending`
        }
      >
        {shards.length > 0 ? (
          <ShardMap
            shards={shards}
            members={members}
            frozen={cluster.frozen}
            replicationFactor={cluster.replicationFactor}
          />
        ) : (
          <Empty icon={Server} title="No shards placed yet">
            Shards are placed once the expected nodes have joined.
          </Empty>
        )}
      </Card>
      <GapsCard />
      <BucketCard verdict={cluster.verdict} />
      {spread.length > 0 && (
        <Card title="Spread jobs" aside="By placement_labels, or because a target is large">
          <DataTable label="Spread jobs" rows={spread} columns={placementColumns} maxHeight={320} />
        </Card>
      )}
      {movements.length > 0 && (
        <Card title="Shard transfers" aside={plural(movements.length, 'transfer')}>
          <DataTable
            label="Shard transfers"
            rows={routesOf(movements)}
            columns={moveColumns}
            maxHeight={320}
          />
        </Card>
      )}
    </>
  );
}

function Problems({ cluster: { verdict, shards }, isCurrent }: { cluster: Cluster; isCurrent: boolean }) {
  if (verdict.state === 'ok')
    return (
      isCurrent && (
        <Notice tone="good" title="All is well">
          {shards.every(({ replicas }) => replicas.length > 1)
            ? 'No problems: the cluster has a quorum, and every shard is fully replicated.'
            : 'No problems. Each shard has only one replica, so the loss of a disk loses data.'}
        </Notice>
      )
    );
  return (
    <Stack gap={8} className="problems">
      <ShowMore
        items={joinedProblems(verdict.problems).map((problem, index) => ({ ...problem, index }))}
        first={5}
      >
        {({ index, code, severity, nodes, title, reasons, remedies }) => (
          <Notice
            key={index}
            tone={toneOf[severity]}
            title={nodes.length === 0 ? title : `${title} (${nodes.join(', ')})`}
          >
            <p>
              {reasons[0]} <code>[{code}]</code>
            </p>
            {reasons.length > 1 && (
              <details>
                <summary>{reasons.length - 1} more like this</summary>
                {reasons.slice(1).map((reason) => (
                  <p key={reason}>{reason}</p>
                ))}
              </details>
            )}
            {remedies.map((remedy) => (
              <p key={remedy}>{remedy}</p>
            ))}
          </Notice>
        )}
      </ShowMore>
    </Stack>
  );
}

function MoveProgress({ move: { from, to, waiting, progress } }: { move: Route }) {
  if (waiting || !progress)
    return <span className="muted">{waiting ? 'Waiting for a node that is down' : 'Queued'}</span>;
  const { bytesDone, bytesTotal, bytesPerSecond, secondsLeft } = progress;
  return (
    <div className="toolbar">
      {bytesTotal ? (
        <Progress
          w={160}
          aria-label={`From ${from} to ${to}`}
          value={Math.min(100, (100 * bytesDone) / bytesTotal)}
        />
      ) : null}
      {formatBytes(bytesDone)} {bytesTotal ? `of about ${formatBytes(bytesTotal)}` : 'sent'}
      {bytesPerSecond ? `, ${formatBytes(bytesPerSecond)}/s` : null}
      {secondsLeft !== null && `, ${formatDuration(Math.ceil(secondsLeft) * 1000, 2)} left`}
    </div>
  );
}
