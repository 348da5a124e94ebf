import { Group } from '@mantine/core';
import { post } from '../../api/client.ts';
import type { Cluster, Member } from '../../api/types.ts';
import { ConfirmButton } from '../../components/controls.tsx';
import { Status } from '../../components/feedback.tsx';
import { Stats } from '../../components/layout.tsx';
import { RelativeTime } from '../../components/values.tsx';
import { formatBytes, formatValue } from '../../lib/format.ts';
import type { NodeCapacity } from './capacity.ts';
import { Forecast } from './capacity_card.tsx';
import { isUp } from './health.ts';
import { type NodeUsage, UsageRows } from './node_usage.tsx';
import { nodeUrl } from './other_nodes.tsx';

const states = {
  alive: ['good', 'up', 'Started'],
  suspect: ['warn', 'suspect', 'Suspected'],
  dead: ['bad', 'down', 'Went down'],
  left: ['neutral', 'stopped', 'Stopped'],
  starting: ['warn', 'starting', 'Started'],
} as const;

export function NodeCard({
  member,
  cluster,
  color,
  usage,
  limits,
}: {
  member: Member;
  cluster: Cluster;
  color: string;
  usage?: NodeUsage;
  limits?: NodeCapacity['now'];
}) {
  const { id, role, zone, status } = member;
  const [tone, state, event] = states[member.isStarting ? 'starting' : member.state];
  const details = [
    zone,
    role === 'witness' ? role : 'data node',
    cluster.controlGroup?.voters.includes(id) && 'voter',
    `v${member.version}`,
    member.prometheusBytes && `keeps ${formatBytes(member.prometheusBytes)} of Prometheus' files`,
  ];
  return (
    <section className="card node-card" aria-label={id} data-down={!isUp(member)}>
      <div>
        <Group gap={8} mb={2}>
          <span className="swatch" style={{ background: color }} />
          <h2 style={{ flex: 1 }}>{id}</h2>
          {cluster.leader === id && <Status tone="info">leader</Status>}
          {status !== 'active' && <Status tone="warn">{status}</Status>}
          {member.isDemoted && <Status tone="warn">demoted</Status>}
          <Status tone={tone}>{state}</Status>
        </Group>
        <p className="muted">{details.filter(Boolean).join(' · ')}</p>
        {member.maintenanceUntil && (
          <p>
            <Status tone="warn">maintenance</Status> ends <RelativeTime time={member.maintenanceUntil} />
          </p>
        )}
      </div>
      <Stats
        values={{
          'Owned shards': member.shards,
          'Head series': typeof usage?.series === 'number' ? formatValue(usage.series, 3) : '–',
          Memory: usage ? formatBytes(usage.memoryBytes) : '–',
        }}
      />
      {usage && <UsageRows usage={usage} limits={limits} color={color} />}
      <Group justify="space-between" gap={8} mt="auto" fz="xs" wrap="nowrap">
        <span className="muted">
          <a href={nodeUrl(member, 'status')}>{member.httpAddress}</a> · {event}{' '}
          <RelativeTime time={member.since} />
        </span>
        <div>
          {/* Without a quorum the cluster cannot change. */}
          {!cluster.frozen && <NodeAction member={member} shards={cluster.shards} />}
        </div>
      </Group>
    </section>
  );
}

/**
 * The keys close an open dialog when the node's state changes. Otherwise it would turn into the dialog of
 * another action.
 */
function NodeAction({ member, shards }: { member: Member; shards: Cluster['shards'] }) {
  const { id } = member;
  const props = (label: string) => ({
    label,
    title: `${label} ${id}?`,
    command: `${label.toLowerCase()} ${id}`,
    action: () => post(`cluster/${label.toLowerCase()}`, { id }),
  });
  if (!isUp(member)) {
    const sole = shards.filter(({ inSync, holders }) => inSync.join() === id || holders.includes(id)).length;
    if (sole === 0 && !member.hasUnlistedData)
      return (
        <ConfirmButton key="forget" {...props('Forget')}>
          The cluster stops waiting for {id}, and other nodes have all its samples. Do this only if the node
          will not come back.
        </ConfirmButton>
      );
    return (
      <ConfirmButton
        key="give-up"
        {...props('Forget')}
        command={`forget ${id} --yes`}
        action={() => post('cluster/forget', { id, confirm: 'true' })}
      >
        {id} has the only copy of samples{' '}
        {sole > 0 ? `in ${sole} of ${shards.length} shards` : 'that it stored without a quorum'}, which will
        be lost. To keep them, start it with its data directory and drain it.
      </ConfirmButton>
    );
  }
  if (member.role === 'witness') return null;
  if (member.status !== 'active')
    return (
      <ConfirmButton key="undrain" {...props('Undrain')}>
        {id} takes shards again, and their data is copied to it.
      </ConfirmButton>
    );
  return (
    <ConfirmButton key="drain" {...props('Drain')}>
      {id} moves its shards and their data to the other nodes. Once it shows as drained, you can stop it
      safely.
      <Forecast change={{ without: id }} />
    </ConfirmButton>
  );
}
