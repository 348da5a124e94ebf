import '@mantine/core/styles/Popover.layer.css';
import './dashboard.css';
import { Button } from '@mantine/core';
import { useDocumentTitle } from '@mantine/hooks';
import { ArrowLeft, ChevronDown, ChevronRight, FileUp } from 'lucide-react';
import { type ReactNode, useEffect, useMemo, useState } from 'react';
import { Link, useLocation } from 'wouter';
import {
  type Dashboard,
  type Fields,
  layOut,
  type PlacedRow,
  placedMax,
  readDashboard,
  repeatsMax,
  truncatedRepeats,
  unsupportedInDashboard,
} from '../../../../src/server/dashboards/index.ts';
import { useOldestSampleMs } from '../../api/oldest_sample.ts';
import { Empty, Loaded, Loading, Notice } from '../../components/feedback.tsx';
import { plural } from '../../lib/format.ts';
import { useParam } from '../../lib/url_state.ts';
import { DashboardActions, PreviewNotice } from './actions.tsx';
import { AnnotationProvider } from './annotations.tsx';
import { openedFile, useCatalog } from './catalog.ts';
import { DashboardLinks } from './links.tsx';
import { PanelFrame } from './panel_frame.tsx';
import { ShownDashboard } from './shown.ts';
import { SloWarnings, sloDashboardUid } from './slo_warnings.tsx';
import { useDashboard } from './stored.ts';
import { TimePicker } from './time_picker.tsx';
import { useTimeRange, useView, type View } from './use_view.ts';
import { VariableBar } from './variable_bar.tsx';

export default function DashboardPage() {
  const uid = useLocation()[0].split('/')[2] ?? '';
  const isOpenedFile = uid === openedFile.uid;
  const catalog = useCatalog();
  const stored = useDashboard(uid, !isOpenedFile);
  const oldestMs = useOldestSampleMs();
  if (!catalog.isFetched || oldestMs === undefined) return <Loading />;
  const scrapeIntervalMs = catalog.data?.data.scrapeIntervalMs ?? 15_000;
  if (!isOpenedFile)
    return (
      <Loaded query={stored} what="the dashboard">
        {(found) => (
          <DashboardView
            json={found.json}
            scrapeIntervalMs={scrapeIntervalMs}
            // A saved dashboard keeps the range that its author chose.
            oldestMs={found.entry.stored ? 0 : oldestMs}
            readsMoreThanOwner={found.entry.stored?.exceedsOwner}
            actions={<DashboardActions {...found} />}
          />
        )}
      </Loaded>
    );
  if (openedFile.json)
    return (
      <>
        <PreviewNotice json={openedFile.json} />
        <DashboardView json={openedFile.json} scrapeIntervalMs={scrapeIntervalMs} oldestMs={oldestMs} />
      </>
    );
  return (
    <Empty icon={FileUp} title="The file was not stored">
      Open it again from the <Link href="/dashboards">list of dashboards</Link>.
    </Empty>
  );
}

interface ViewProps {
  json: Fields;
  scrapeIntervalMs: number;
  oldestMs: number;
  readsMoreThanOwner?: boolean;
  actions?: ReactNode;
}

function DashboardView({ json, scrapeIntervalMs, oldestMs, readsMoreThanOwner, actions }: ViewProps) {
  const dashboard = useMemo(() => readDashboard(json), [json]);
  const shown = useMemo(() => {
    // Variables and fields hold what the viewer may read, and a link made from them could send that to the owner.
    const source = readsMoreThanOwner ? JSON.stringify(json) : undefined;
    return {
      uid: dashboard.uid,
      title: dashboard.title,
      mayLinkTo: (href: string) => source?.includes(href) ?? true,
    };
  }, [json, dashboard, readsMoreThanOwner]);
  const range = useTimeRange(dashboard, scrapeIntervalMs, oldestMs);
  const { view, isOutdated } = useView(dashboard, range);
  useDocumentTitle(`${dashboard.title} · Torchring`);
  useEffect(() => {
    scrollTo(0, 0);
  }, []);
  return (
    <ShownDashboard value={shown}>
      <div className="dashboard">
        <div className="dashboard-header">
          <div className="dashboard-title">
            <h1 title={dashboard.description}>{dashboard.title}</h1>
            {actions}
            <TimePicker range={range} />
          </div>
          {isOutdated && <small className="still-loading">Loading…</small>}
          {view && (
            <div className="toolbar">
              <VariableBar
                view={view}
                includes={(name) => !dashboard.rows.some((row) => row.variables.includes(name))}
              />
              <div className="toolbar dashboard-links">
                <DashboardLinks links={dashboard.links} uid={dashboard.uid} values={view.values} />
              </div>
            </div>
          )}
        </div>
        {!range.isValid && (
          <Notice tone="warn" title="Invalid time range; showing the last hour">
            from={range.from}, to={range.to}
          </Notice>
        )}
        {dashboard.uid === sloDashboardUid && <SloWarnings />}
        {view ? (
          <AnnotationProvider dashboard={dashboard} view={view}>
            <VariableNotices dashboard={dashboard} view={view} />
            <Rows dashboard={dashboard} view={view} />
            <Footnote features={unsupportedInDashboard(dashboard)} />
          </AnnotationProvider>
        ) : (
          <Loading />
        )}
      </div>
    </ShownDashboard>
  );
}

const Footnote = ({ features }: { features: string[] }) =>
  features.length > 0 && <small className="muted">Not supported: {features.join('; ')}.</small>;

function VariableNotices({ dashboard, view }: { dashboard: Dashboard; view: View }) {
  return (
    <>
      {[...view.selections]
        .filter(([, { error }]) => error)
        .map(([name, { error }]) => (
          <Notice key={name} tone="bad" title={`Failed to list the values of $${name}`}>
            {error}
          </Notice>
        ))}
      {truncatedRepeats(dashboard, view.values).map((name) => (
        <Notice key={name} tone="warn" title={`Only the first ${repeatsMax} repeats for $${name} are shown`}>
          Select fewer values to see the others.
        </Notice>
      ))}
    </>
  );
}

function Rows({ dashboard, view }: { dashboard: Dashboard; view: View }) {
  const { rows, isTruncated } = useMemo(() => layOut(dashboard, view.values), [dashboard, view]);
  const [viewed, setViewed] = useParam('viewPanel', '', { push: true });
  if (viewed === '')
    return (
      <>
        {isTruncated && (
          <Notice tone="warn" title={`Only the first ${placedMax} rows and panels are shown`}>
            Select fewer values, or divide the dashboard, to see the others.
          </Notice>
        )}
        {rows.map((row) => (
          <Row key={row.key} row={row} view={view} />
        ))}
      </>
    );
  const placed = rows
    .flatMap(({ panels }) => panels)
    .find(({ key }) => key === viewed.replace(/^panel-/, ''));
  return (
    <>
      <div>
        <Button size="xs" leftSection={<ArrowLeft />} onClick={() => setViewed('')}>
          All panels
        </Button>
      </div>
      {placed ? (
        <PanelFrame placed={placed} view={view} isAlone />
      ) : (
        <Empty title={`This dashboard has no panel ${viewed}`} />
      )}
    </>
  );
}

function Row({ row, view }: { row: PlacedRow; view: View }) {
  const [isOpen, setOpen] = useState(!row.isCollapsed);
  return (
    <>
      {row.title !== undefined && (
        <h2>
          <button
            type="button"
            className="plain row-title"
            aria-expanded={isOpen}
            aria-label={row.title ? undefined : 'Untitled row'}
            onClick={() => setOpen(!isOpen)}
          >
            {isOpen ? <ChevronDown /> : <ChevronRight />}
            {row.title}
            {!isOpen && row.title && <small className="muted">{plural(row.panels.length, 'panel')}</small>}
          </button>
        </h2>
      )}
      {isOpen && row.variables.length > 0 && (
        <div className="toolbar">
          <VariableBar view={view} includes={(name) => row.variables.includes(name)} />
        </div>
      )}
      {isOpen && row.panels.length > 0 && (
        <div className="panel-grid">
          {row.panels.map((placed) => (
            <PanelFrame key={placed.key} placed={placed} view={view} />
          ))}
        </div>
      )}
    </>
  );
}
