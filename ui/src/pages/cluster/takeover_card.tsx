import { Progress, Stack } from '@mantine/core';
import { request } from '../../api/client.ts';
import type { Takeover } from '../../api/types.ts';
import { ConfirmButton } from '../../components/controls.tsx';
import { Card } from '../../components/layout.tsx';

export const isBeforeTakeover = ({ phase }: Takeover): boolean =>
  phase === 'importing' || phase === 'waiting';

const goAhead = () => request('api/v1/cluster/take-over', { method: 'POST' });

/** Renders nothing once the takeover is over. */
export function TakeoverCard({ takeover }: { takeover: Takeover }) {
  const { phase, summary, percent } = takeover;
  if (phase === 'done') return null;
  return (
    <Card title="Takeover from Prometheus">
      <div className="list-row">
        <Stack className="list-main" gap={8}>
          <p>{summary}.</p>
          {percent !== null && percent < 100 && <Progress aria-label="History imported" value={percent} />}
        </Stack>
        {isBeforeTakeover(takeover) && (
          <ConfirmButton label="Take over now" title="Take over now?" action={goAhead} command="take-over">
            Rules start without the history, jobs or rule groups that are still missing. That can cause false
            pages, or miss real ones.
          </ConfirmButton>
        )}
      </div>
    </Card>
  );
}
