import { Button } from '@mantine/core';
import { useState } from 'react';
import { useApi } from '../../api/hooks.ts';
import { Loaded } from '../../components/feedback.tsx';
import { Card } from '../../components/layout.tsx';
import { formatBytes } from '../../lib/format.ts';
import { valueLink } from './drilldown.tsx';
import { type Count, Ranking } from './ranking.tsx';

interface Usage {
  policy: { tenants?: { label: string }; series_limits: { per: string[] }[] };
}

const teamLabelsMax = 4;

function DiskUseBy({ label }: { label: string }) {
  const query = useApi<Count[]>('status/tsdb/disk', { label });
  const title = `Disk use by ${label === '__name__' ? 'metric' : label}`;
  return (
    <div>
      <Loaded query={query} what={title.toLowerCase()}>
        {(counts) => (
          <Ranking
            title={title}
            aside="Estimated, for one replica"
            unit="Size"
            empty="No blocks yet"
            format={formatBytes}
            counts={counts}
            link={(value) => valueLink('', label, value)}
          />
        )}
      </Loaded>
    </div>
  );
}

/** The estimate reads the index of every block, so it runs only on request. The policy names the labels of teams. */
export function DiskUse() {
  const [isWanted, setWanted] = useState(false);
  const { tenants, series_limits: limits = [] } = useApi<Usage>('status/usage').data?.data.policy ?? {};
  const ofTeams = [...new Set([tenants?.label ?? [], ...limits.map(({ per }) => per)].flat())];
  if (!isWanted)
    return (
      <Card title="Disk use" aside="By metric, job and team, in the blocks on the nodes' disks" padded>
        <Button onClick={() => setWanted(true)}>Estimate disk use</Button>
      </Card>
    );
  return (
    <div className="columns">
      {[...new Set(['__name__', 'job', ...ofTeams.slice(0, teamLabelsMax)])].map((label) => (
        <DiskUseBy key={label} label={label} />
      ))}
    </div>
  );
}
