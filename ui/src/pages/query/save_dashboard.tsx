/** Saves the panels of the Query page as a dashboard. */
import { Button, Group, Modal, NativeSelect, Stack, TextInput } from '@mantine/core';
import { LayoutDashboard } from 'lucide-react';
import { useState } from 'react';
import type { Fields } from '../../../../src/server/dashboards/index.ts';
import { useMay } from '../../api/session.ts';
import { Notice } from '../../components/feedback.tsx';
import { useParam } from '../../lib/url_state.ts';
import type { CatalogEntry } from '../dashboards/catalog.ts';
import { PlaceFields } from '../dashboards/place_fields.tsx';
import {
  exportDashboard,
  onlyIfNew,
  type Place,
  useSaveDashboard,
  useSaveObstacle,
} from '../dashboards/stored.ts';
import { dashboardJson, units } from './dashboard_json.ts';
import { commonUnit, metricsOf } from './expression.ts';
import { expressionsOf, isInstant, type Panel } from './panel_state.ts';
import { useMetadata } from './use_metadata.ts';
import type { PanelProps } from './use_panel_query.ts';

interface Props {
  panels: Panel[];
  /** The dashboard that the panels came from. */
  original: { json: Fields; entry: CatalogEntry } | undefined;
  onChange: (panels: Panel[]) => void;
}

const hasQuery = (panel: Panel) => expressionsOf(panel).length > 0;
const defaultTitle = (panel: Panel) => expressionsOf(panel).flatMap(metricsOf)[0] ?? panel.expr;
const randomUid = () =>
  Array.from(crypto.getRandomValues(new Uint32Array(2)), (part) => part.toString(36)).join('');

export function SaveDashboard({ onOpen, ...props }: Props & { onOpen: () => void }) {
  const [isOpen, setOpen] = useState(false);
  const label = `${useMay('editor') ? 'Save' : 'Export'} ${props.original ? 'dashboard' : 'as dashboard'}`;
  const open = () => {
    onOpen();
    setOpen(true);
  };
  return (
    <>
      <Button
        size="xs"
        variant={props.original ? 'filled' : 'default'}
        leftSection={<LayoutDashboard />}
        onClick={open}
      >
        {label}
      </Button>
      <Modal opened={isOpen} onClose={() => setOpen(false)} title={label} size="lg" centered>
        {props.panels.some(hasQuery) ? <SaveForm {...props} /> : <p>Enter a query first.</p>}
      </Modal>
    </>
  );
}

function SaveForm({ panels, original, onChange }: Props) {
  const { entry } = original ?? {};
  const [title, setTitle] = useState(entry?.title ?? '');
  const [place, setPlace] = useState<Place>({ folder: entry?.folder, tenant: entry?.stored?.tenant });
  // The same for every attempt, so that a retry after a lost response makes no second dashboard.
  const [newUid] = useState(randomUid);
  // The ETag of the version that the panels came from, which after a reload of the page may be older than `original`.
  const [etag] = useParam('etag');
  const [refresh] = useParam('refresh');
  const obstacle = useSaveObstacle();
  const save = useSaveDashboard();
  const metadata = useMetadata(panels.flatMap(expressionsOf).flatMap(metricsOf));
  const unitOf = (panel: Panel) => panel.unit || commonUnit(expressionsOf(panel), metadata) || 'none';
  const saved = panels
    .filter(hasQuery)
    .map((panel) => ({ ...panel, title: panel.title.trim() || defaultTitle(panel), unit: unitOf(panel) }));
  const json = {
    ...original?.json,
    uid: entry?.uid ?? newUid,
    title: title.trim(),
    refresh,
    ...dashboardJson(saved),
  };
  const saveNew = () => save.mutate({ ...place, json: { ...json, uid: newUid }, conditions: onlyIfNew });
  const replace = () => save.mutate({ ...place, json, conditions: { 'if-match': etag } });
  const isUntitled = json.title === '';
  return (
    <Stack gap="sm">
      <TextInput
        label="Dashboard title"
        data-autofocus
        value={title}
        onChange={(event) => setTitle(event.target.value)}
      />
      {!obstacle && <PlaceFields place={place} isNew={!original} onChange={setPlace} />}
      {panels.map(
        (panel, at) =>
          hasQuery(panel) && (
            <PanelFields
              key={at}
              number={at + 1}
              panel={panel}
              unit={unitOf(panel)}
              onChange={(change) => onChange(panels.with(at, { ...panel, ...change }))}
            />
          ),
      )}
      {saved.some(({ filter, selected, endMs }) => filter || selected.length > 0 || endMs !== undefined) && (
        <Notice tone="warn" title="Series filters, legend selections and end times are not saved">
          To keep a filter, add it to the query.
        </Notice>
      )}
      {obstacle && <p className="muted">{obstacle} You can export the JSON instead.</p>}
      {save.error && (
        <Notice tone="bad" title="Failed to save the dashboard">
          {save.error.message}
        </Notice>
      )}
      <Group justify="end" gap="xs">
        <Button disabled={isUntitled} onClick={() => exportDashboard(json)}>
          Export
        </Button>
        {!obstacle && original && (
          <Button disabled={isUntitled || save.isPending} onClick={saveNew}>
            Save a copy
          </Button>
        )}
        {!obstacle && (
          <Button
            variant="filled"
            disabled={isUntitled}
            loading={save.isPending}
            onClick={original ? replace : saveNew}
          >
            Save
          </Button>
        )}
      </Group>
    </Stack>
  );
}

function PanelFields({ number, panel, unit, onChange }: PanelProps & { number: number; unit: string }) {
  return (
    <Group gap="xs" align="end">
      <TextInput
        flex="1 1 220px"
        miw={0}
        label={`Title of panel ${number}`}
        description={expressionsOf(panel).join('; ').slice(0, 200)}
        placeholder={defaultTitle(panel)}
        value={panel.title}
        onChange={(event) => onChange({ title: event.target.value })}
      />
      <NativeSelect
        aria-label={`Type of panel ${number}`}
        data={['Graph', 'Table']}
        value={isInstant(panel) ? 'Table' : 'Graph'}
        onChange={(event) => onChange({ tab: event.target.value === 'Table' ? 'table' : 'graph' })}
      />
      <NativeSelect
        aria-label={`Unit of panel ${number}`}
        data={units.map(({ value, label }) => ({ value, label }))}
        value={unit}
        onChange={(event) => onChange({ unit: event.target.value })}
      />
    </Group>
  );
}
