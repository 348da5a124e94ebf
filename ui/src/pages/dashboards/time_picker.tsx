import { Button, Group, TextInput } from '@mantine/core';
import { Check, ChevronLeft, ChevronRight, Clock, RefreshCw, ZoomOut } from 'lucide-react';
import { useState } from 'react';
import { IconButton } from '../../components/controls.tsx';
import { updateUrl } from '../../lib/url_state.ts';
import { boundText, parseBound, rangeText } from './data/time_range.ts';
import { Dropdown } from './dropdown.tsx';
import { setRange, type TimeRange } from './use_view.ts';

const quickRanges = '5m 15m 30m 1h 3h 6h 12h 24h 2d 7d 30d 90d'.split(' ').map((text) => `now-${text}`);
const refreshes = ['', '5s', '10s', '30s', '1m', '5m', '15m', '1h'];

function QuickChoices({
  values,
  current,
  text,
  onChoose,
}: {
  values: string[];
  current: string;
  text: (value: string) => string;
  onChoose: (value: string) => void;
}) {
  return (
    <div className="choices">
      {values.map((value) => (
        <button
          key={value}
          type="button"
          className="plain"
          aria-pressed={value === current}
          onClick={() => onChoose(value)}
        >
          <Check />
          {text(value)}
        </button>
      ))}
    </div>
  );
}

export function TimePicker({ range }: { range: TimeRange }) {
  const { from, to, zone, refresh, period } = range;
  const half = Math.round((period.endMs - period.startMs) / 2);
  const move = (startByMs: number, endByMs: number) => {
    const beyondMs = Math.max(0, period.endMs + endByMs - Date.now());
    setRange(period.startMs + startByMs - beyondMs, period.endMs + endByMs - beyondMs);
  };
  return (
    <Group gap={4} className="time-picker">
      <IconButton label="Earlier" icon={ChevronLeft} onClick={() => move(-half, -half)} />
      <Dropdown lead={<Clock />} label={rangeText(from, to, zone)}>
        {(close) => (
          <div className="range-dropdown">
            <QuickChoices
              values={quickRanges}
              current={to === 'now' ? from : ''}
              text={(value) => rangeText(value, 'now', zone)}
              onChoose={(value) => {
                setRange(value, 'now');
                close();
              }}
            />
            <RangeForm range={range} close={close} />
          </div>
        )}
      </Dropdown>
      <IconButton
        label="Later"
        icon={ChevronRight}
        disabled={to === 'now'}
        onClick={() => move(half, half)}
      />
      <IconButton label="Zoom out" icon={ZoomOut} onClick={() => move(-half, half)} />
      <IconButton label="Refresh" icon={RefreshCw} onClick={range.refreshNow} />
      <Dropdown label={refresh ? `Every ${refresh}` : 'No refresh'}>
        {(close) => (
          <QuickChoices
            values={refreshes}
            current={refresh}
            text={(value) => value || 'Off'}
            onChoose={(value) => {
              updateUrl((params) => params.set('refresh', value));
              close();
            }}
          />
        )}
      </Dropdown>
    </Group>
  );
}

function RangeForm({ range: { from, to, zone }, close }: { range: TimeRange; close: () => void }) {
  const [texts, setTexts] = useState({ From: boundText(from, zone), To: boundText(to, zone) });
  const [start, end] = [texts.From.trim(), texts.To.trim()];
  const [startMs, endMs] = [
    parseBound(start, false, zone, Date.now()),
    parseBound(end, true, zone, Date.now()),
  ];
  const hint = 'Enter now-6h, or a valid date as YYYY-MM-DD hh:mm';
  const errors = {
    From: startMs === undefined && hint,
    To: endMs === undefined ? hint : endMs <= (startMs ?? 0) && 'Must be after From',
  };
  return (
    <form
      onSubmit={(event) => {
        event.preventDefault();
        setRange(
          start.startsWith('now') ? start : Number(startMs),
          end.startsWith('now') ? end : Number(endMs),
        );
        close();
      }}
    >
      {(['From', 'To'] as const).map((name) => (
        <TextInput
          key={name}
          size="xs"
          label={name}
          value={texts[name]}
          error={errors[name]}
          onChange={(event) => setTexts({ ...texts, [name]: event.target.value })}
        />
      ))}
      <Button type="submit" size="xs" variant="filled" disabled={Boolean(errors.From || errors.To)}>
        Apply
      </Button>
      <small className="muted">Times are in {zone}.</small>
    </form>
  );
}
