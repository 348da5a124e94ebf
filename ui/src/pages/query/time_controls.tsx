import { Checkbox, CloseButton, Group } from '@mantine/core';
import { ChevronLeft, ChevronRight, ZoomIn, ZoomOut } from 'lucide-react';
import { CommitInput, IconButton } from '../../components/controls.tsx';
import { Notice } from '../../components/feedback.tsx';
import { formatDuration, formatTime, parseDuration, parseTime } from '../../lib/time.ts';
import { useTimeZone, useUrlParams } from '../../lib/url_state.ts';
import { emptyPanel, isInstant, timeGrid } from './panel_state.ts';
import type { PanelProps } from './use_panel_query.ts';

const ranges = '10s 1m 5m 15m 30m 1h 3h 6h 12h 1d 2d 1w 2w 4w 13w 1y 2y'
  .split(' ')
  .flatMap((text) => parseDuration(text) ?? []);

const labeled = (label: string) => ({
  size: 'xs',
  'aria-label': label,
  leftSection: <small className="muted">{label}</small>,
  leftSectionWidth: 48,
  leftSectionPointerEvents: 'none' as const,
});

/** The panels cannot show a time that they cannot read, so they show the present. */
export function InvalidLinkTimes({ params }: { params: RegExp }) {
  const texts = [...useUrlParams()].flatMap(([name, text]) =>
    params.test(name) && text !== '' && parseTime(text, 'UTC') === undefined ? text : [],
  );
  return [...new Set(texts)].map((text) => (
    <Notice key={text} tone="bad" title={`The link's time ${text} is invalid; showing the present instead`} />
  ));
}

export function TimeControls({ panel, onChange, hasStep = true }: PanelProps & { hasStep?: boolean }) {
  const [zone] = useTimeZone();
  const { rangeMs, endMs, stepMs } = panel;
  const isRange = !isInstant(panel);
  /** An empty field restores the default. */
  const commit = (field: 'rangeMs' | 'stepMs' | 'endMs') => (text: string) => {
    const value = field === 'endMs' ? parseTime(text, zone) : parseDuration(text);
    if (value === undefined && text !== '')
      return field === 'endMs' ? 'Enter a valid date: YYYY-MM-DD hh:mm:ss' : 'Use 30s, 5m, 2h…';
    onChange({ [field]: value ?? emptyPanel[field] });
    return undefined;
  };
  const shift = (direction: number) => {
    const shifted = (endMs ?? Date.now()) + direction * (isRange ? rangeMs / 2 : 300_000);
    onChange({ endMs: shifted < Date.now() ? shifted : undefined });
  };
  return (
    <div className="toolbar">
      {panel.tab === 'explain' && (
        <Checkbox
          size="xs"
          label="Instant query"
          checked={panel.explainsInstant}
          onChange={(event) => onChange({ explainsInstant: event.target.checked })}
        />
      )}
      {isRange && (
        <Group gap={2}>
          <IconButton
            label="Shorter range"
            icon={ZoomIn}
            onClick={() => onChange({ rangeMs: ranges.findLast((ms) => ms < rangeMs) ?? rangeMs })}
          />
          <CommitInput
            {...labeled('Range')}
            w={116}
            value={formatDuration(rangeMs)}
            onCommit={commit('rangeMs')}
          />
          <IconButton
            label="Longer range"
            icon={ZoomOut}
            onClick={() => onChange({ rangeMs: ranges.find((ms) => ms > rangeMs) ?? rangeMs })}
          />
          {hasStep && (
            <CommitInput
              {...labeled('Step')}
              w={124}
              ml={8}
              placeholder={`auto (${formatDuration(timeGrid(panel, 0).step * 1000)})`}
              value={stepMs ? formatDuration(stepMs) : ''}
              onCommit={commit('stepMs')}
            />
          )}
        </Group>
      )}
      <Group gap={2}>
        <IconButton label="Earlier" icon={ChevronLeft} onClick={() => shift(-1)} />
        <CommitInput
          {...labeled(isRange ? 'End' : 'Time')}
          w={210}
          placeholder="now"
          value={endMs === undefined ? '' : formatTime(endMs, zone)}
          onCommit={commit('endMs')}
          rightSection={
            endMs !== undefined && (
              <CloseButton
                size="sm"
                aria-label="Return to now"
                onClick={() => onChange({ endMs: undefined })}
              />
            )
          }
        />
        <IconButton
          label="Later"
          icon={ChevronRight}
          disabled={endMs === undefined}
          onClick={() => shift(1)}
        />
      </Group>
    </div>
  );
}
