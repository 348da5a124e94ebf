import { Group, VisuallyHidden } from '@mantine/core';
import type { CSSProperties } from 'react';
import type { Member, Shard } from '../../api/types.ts';
import { nodeColor } from '../../lib/colors.ts';
import { type ReplicaState, replicaState, shardHealth } from './health.ts';

interface Props {
  shards: Shard[];
  members: Member[];
}

const healthColors = { healthy: '#2fb667', degraded: '#e5a50a', incomplete: '#ef4444' };
const legend: Record<ReplicaState, string> = {
  owner: 'Owner',
  'in sync': 'In-sync replica',
  'catching up': 'Catching up',
  'handing off': 'Handing off',
  down: 'Down',
};

export function ShardMap(props: Props) {
  return (
    <div className="shard-map">
      <Ring {...props} />
      <div className="shard-rows">
        <Matrix {...props} />
        <Group gap="4px 20px" c="dimmed" justify="center">
          {Object.entries(legend).map(([state, label]) => (
            <span key={state} className="toolbar">
              <span className="swatch replica" data-state={state} />
              {label}
            </span>
          ))}
        </Group>
      </div>
    </div>
  );
}

/** One segment per shard: its owner's color outside, its health inside. */
function Ring({ shards, members }: Props) {
  const { length } = shards;
  const healthy = shards.filter((shard) => shardHealth(shard, members) === 'healthy').length;
  const segment = { pathLength: length, strokeDasharray: `0.88 ${length}` };
  return (
    <svg
      className="shard-ring"
      viewBox="-100 -100 200 200"
      role="img"
      aria-label={`${healthy} of ${length} shards fully replicated`}
    >
      {shards.map((shard, i) => (
        <g key={shard.shard} transform={`rotate(${(360 * (i + 0.06)) / length - 90})`}>
          <title>{`Shard ${shard.shard}: ${shardHealth(shard, members)}, owned by ${shard.owner}`}</title>
          <circle
            {...segment}
            r={88}
            strokeWidth={22}
            stroke={nodeColor(members.findIndex(({ id }) => id === shard.owner))}
          />
          <circle {...segment} r={71} strokeWidth={4} stroke={healthColors[shardHealth(shard, members)]} />
        </g>
      ))}
      <text y={3} fontSize={26} fontWeight={650} fill="var(--text)">
        {healthy}/{length}
      </text>
      <text y={21} fontSize={10.5} fill="var(--muted)">
        fully replicated
      </text>
    </svg>
  );
}

function Matrix({ shards, members }: Props) {
  return (
    // biome-ignore lint/a11y/noNoninteractiveTabindex: keyboard users need the focus to scroll
    <section className="table-scroll" tabIndex={0} aria-label="Replicas by node and shard">
      <table className="shard-matrix">
        <thead>
          <tr>
            <th>Shard</th>
            {shards.map(({ shard }) => (
              <th key={shard}>{shard}</th>
            ))}
          </tr>
        </thead>
        <tbody>
          {members.map(
            (member, index) =>
              member.role !== 'witness' && (
                <tr key={member.id} style={{ '--node': nodeColor(index) } as CSSProperties}>
                  <th scope="row">{member.id}</th>
                  {shards.map((shard) => {
                    const state = replicaState(shard, member);
                    return (
                      <td
                        key={shard.shard}
                        className="replica"
                        data-state={state}
                        title={`Shard ${shard.shard} on ${member.id}: ${state ?? 'no replica'}`}
                      >
                        <VisuallyHidden>{state}</VisuallyHidden>
                      </td>
                    );
                  })}
                </tr>
              ),
          )}
        </tbody>
      </table>
    </section>
  );
}
