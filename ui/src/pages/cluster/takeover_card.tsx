import { Progress, Stack } from '@mantine/core';
import { request } from '../../api/client.ts';
import type { Takeover } from '../../api/types.ts';
import { ConfirmButton } from '../../components/controls.tsx';
import { Card } from '../../components/layout.tsx';

export const isBeforeTakeover = ({ phase }: Takeover): boolean =>
  phase === 'importing' || phase === 'waiting';

const goAhead = () => request('api/v1/cluster/take-over', { method: 'POST' });

const keepRunning = 'Keep Prometheus running, and let it send its alerts. The cluster takes over by itself.';

/** These follow docs/switch/migration.md. */
const nextSteps: Record<Takeover['phase'], string[]> = {
  importing: [keepRunning],
  waiting: [keepRunning],
  incomplete: [
    'Let Prometheus run until the missing history is imported, or give that up by accepting its gap below.',
  ],
  following: [
    "Remove the alerting section from Prometheus' configuration, and reload it.",
    'Point Grafana, and whatever writes to Prometheus, at the cluster.',
    'If senders wrote to Prometheus, wait until its samples are imported up to when you moved the last one.',
    'If the cluster scrapes Prometheus, remove that job and its alerts.',
    'Stop Prometheus.',
  ],
  done: ['When you no longer want to go back to Prometheus, remove --take-over from the nodes.'],
};
const endShadow = 'Restart the nodes one at a time without --shadow. Until then, the cluster pages nobody.';

export function TakeoverCard({ takeover, isShadow }: { takeover: Takeover; isShadow?: boolean }) {
  const { phase, summary, percent } = takeover;
  const steps = isShadow && !isBeforeTakeover(takeover) ? [endShadow, ...nextSteps[phase]] : nextSteps[phase];
  return (
    <Card title="Takeover from Prometheus">
      <div className="list-row">
        <Stack className="list-main" gap={8}>
          <p>{summary}.</p>
          {percent !== null && percent < 100 && <Progress aria-label="History imported" value={percent} />}
          <b>Next</b>
          <ol className="next-steps">
            {steps.map((step) => (
              <li key={step}>{step}</li>
            ))}
          </ol>
          {phase === 'following' && (
            <p className="muted">
              Under the Prometheus Operator, only wait for the rollout to replace its pods.
            </p>
          )}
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
