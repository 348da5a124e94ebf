import { AlertsOfExpression } from '../alerts/firings.tsx';
import 'uplot/dist/uPlot.min.css';
import './query.css';
import { Button, NativeSelect } from '@mantine/core';
import { Globe, Plus, RefreshCw } from 'lucide-react';
import { useMemo, useRef, useState } from 'react';
import { useDefaultRange } from '../../api/oldest_sample.ts';
import { Loading, RequestNotices } from '../../components/feedback.tsx';
import { PageHeader } from '../../components/layout.tsx';
import { parseDuration, timeZoneNames } from '../../lib/time.ts';
import { browserTimeZone, updateUrl, useParam, useTimeZone, useUrlParams } from '../../lib/url_state.ts';
import { useDashboard } from '../dashboards/stored.ts';
import { emptyPanel, type Panel, readPanels, writePanels } from './panel_state.ts';
import { type PanelHandle, QueryPanel } from './query_panel.tsx';
import { SaveDashboard } from './save_dashboard.tsx';
import { InvalidLinkTimes } from './time_controls.tsx';

const refreshOptions = [
  { value: '', label: 'No refresh' },
  ...['5s', '15s', '1m', '5m'].map((value) => ({ value, label: `Every ${value}` })),
];
const timeZones = [browserTimeZone, 'UTC', ...timeZoneNames()];

export default function QueryPage() {
  const recentMs = parseDuration(useDefaultRange('1h') ?? '');
  return recentMs ? <Panels recentMs={recentMs} /> : <Loading />;
}

function Panels({ recentMs }: { recentMs: number }) {
  const changePanels = (change: (panels: Panel[]) => Panel[], push = true) =>
    updateUrl((next) => writePanels(next, change(readPanels(next, recentMs)), recentMs), push);
  const params = useUrlParams();
  const panels = useMemo(() => readPanels(params, recentMs), [params, recentMs]);
  const [zone, setZone] = useTimeZone();
  const [refresh, setRefresh] = useParam('refresh');
  const refreshMs = refreshOptions.some(({ value }) => value === refresh)
    ? parseDuration(refresh)
    : undefined;
  // Keys skip those of removed panels, so that the others keep the text that was typed but not run.
  const [removedKeys, setRemovedKeys] = useState<number[]>([]);
  const keys = [...new Array(panels.length + removedKeys.length).keys()].filter(
    (key) => !removedKeys.includes(key),
  );
  const remove = (index: number) => {
    setRemovedKeys([...removedKeys, keys[index] ?? index]);
    changePanels((all) => all.toSpliced(index, 1));
  };
  const [uid] = useParam('dashboard');
  const edited = useDashboard(uid, uid !== '');
  const original = edited.data?.data;
  const handles = useRef<(PanelHandle | null)[]>([]);
  const runTyped = () =>
    changePanels((all) => all.map((panel, at) => ({ ...panel, ...handles.current[at]?.typed() })));
  return (
    <>
      <PageHeader title="Query" description={original && `Editing the dashboard ${original.entry.title}`}>
        <NativeSelect
          size="xs"
          w={160}
          aria-label="Time zone"
          leftSection={<Globe />}
          data={[...new Set([...timeZones, zone])]}
          value={zone}
          onChange={(event) => setZone(event.target.value)}
        />
        <NativeSelect
          size="xs"
          aria-label="Auto-refresh"
          leftSection={<RefreshCw />}
          data={refreshOptions}
          value={refresh}
          onChange={(event) => setRefresh(event.target.value)}
        />
        {!edited.isLoading && (
          <SaveDashboard
            panels={panels}
            original={original}
            onOpen={runTyped}
            onChange={(changed) => changePanels(() => changed, false)}
          />
        )}
      </PageHeader>
      <InvalidLinkTimes params={/^g\d+\.(end|moment)_input$/} />
      <RequestNotices query={edited} what="the dashboard to edit" />
      {params.get('g0.tab') === '1' && <AlertsOfExpression expr={params.get('g0.expr') ?? ''} />}
      {panels.map((panel, index) => (
        <QueryPanel
          key={keys[index]}
          ref={(handle) => {
            handles.current[index] = handle;
          }}
          panel={panel}
          refreshMs={refreshMs}
          onChange={(change) =>
            changePanels(
              (all) => all.with(index, { ...panel, ...all[index], ...change }),
              change.filter === undefined,
            )
          }
          onRemove={panels.length > 1 ? () => remove(index) : undefined}
        />
      ))}
      <div>
        <Button
          leftSection={<Plus />}
          onClick={() => changePanels((all) => [...all, { ...emptyPanel, rangeMs: recentMs }])}
        >
          Add panel
        </Button>
      </div>
    </>
  );
}
