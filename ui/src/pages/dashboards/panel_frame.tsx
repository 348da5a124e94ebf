/**
 * A panel's title, actions and status. The panel runs its queries while it is in view, and its errors do not
 * affect other panels.
 */
import { ActionIcon, Tooltip } from '@mantine/core';
import { useElementSize, useIntersection } from '@mantine/hooks';
import { BellPlus, ChartLine, CircleAlert, Info, Maximize2, ScanSearch, TriangleAlert } from 'lucide-react';
import { Component, type CSSProperties, type ReactNode, Suspense, useMemo } from 'react';
import { Link } from 'wouter';
import {
  builtIns,
  expressionOf,
  interpolate,
  layered,
  type PanelRequest,
  type Period,
  type PlacedPanel,
  requestsOf,
  unsupportedInPanel,
  variablesOf,
} from '../../../../src/server/dashboards/index.ts';
import { useRuleVerb } from '../../api/session.ts';
import { IconButton } from '../../components/controls.tsx';
import type { Tone } from '../../lib/colors.ts';
import { changesLink, targetFilter } from '../../lib/explore_links.ts';
import { alertEditorLink, updateUrl } from '../../lib/url_state.ts';
import type { EmptyQuery } from '../query/empty_reason.tsx';
import { emptyPanel, writePanels } from '../query/panel_state.ts';
import { WithGaps } from './annotations.tsx';
import { panelPeriod } from './data/time_range.ts';
import { FileLink } from './links.tsx';
import { PanelContent } from './panel_content.tsx';
import { EmptyQueryContext, Markdown, Placeholder } from './panels/common.tsx';
import { type Results, useResults } from './use_results.ts';
import type { View } from './use_view.ts';

function queryPageLink(requests: PanelRequest[], { startMs, endMs }: Period, isRelative: boolean): string {
  const params = new URLSearchParams();
  const common = { ...emptyPanel, rangeMs: endMs - startMs, endMs: isRelative ? undefined : endMs };
  writePanels(
    params,
    requests.map(({ expr, stepMs }) => ({ ...common, expr, stepMs, tab: stepMs ? 'graph' : 'table' })),
  );
  return `/query?${params}`;
}

function emptyQueryOf({ results }: Results): EmptyQuery | undefined {
  const [first] = results;
  if (!first || results.some(({ data }) => data.result.length > 0)) return undefined;
  const { expr, startMs, endMs, stepMs } = first.request;
  return {
    expr,
    times: stepMs
      ? { start: startMs / 1000, end: endMs / 1000, step: stepMs / 1000 }
      : { time: endMs / 1000 },
  };
}

const compactTypes = ['stat', 'gauge'];

export function PanelFrame({
  placed,
  view,
  isAlone = false,
}: {
  placed: PlacedPanel;
  view: View;
  isAlone?: boolean;
}) {
  const { key, panel, grid, values } = placed;
  const { ref, entry } = useIntersection({ rootMargin: '100px' });
  const { ref: bodyRef, width, height } = useElementSize();
  const { period, note } = panelPeriod(panel, values, { ...view, zone: view.calendarZone });
  const requests = requestsOf(panel, values, period, width);
  const isInView = entry?.isIntersecting === true && width > 0;
  const title = interpolate(panel.title, values, 'text');
  const { data, isFetching, isPlaceholderData } = useResults(requests, period, view.nowMs, isInView, {
    id: panel.id,
    title,
  });
  const unsupported = useMemo(() => unsupportedInPanel(panel, view.variables), [panel, view.variables]);
  const used = useMemo(() => variablesOf(panel, view.variables), [panel, view.variables]);
  const failedVariables = used.filter(({ name }) => view.selections.get(name)?.error).map(({ name }) => name);
  const position = { '--x': grid.x + 1, '--y': grid.y + 1, '--w': grid.w, '--h': grid.h } as CSSProperties;
  return (
    <section
      ref={ref}
      className="panel"
      style={position}
      aria-label={title || 'Untitled panel'}
      aria-busy={isFetching || (isInView && !data)}
      data-type={panel.type}
      data-alone={isAlone}
      data-compact={compactTypes.includes(panel.type) && grid.w <= 6}
      data-narrow={grid.w <= 2 || grid.h <= 2}
      data-transparent={panel.isTransparent}
    >
      <header data-untitled={title === ''}>
        {title && <h3 title={title}>{title}</h3>}
        {note && !panel.hidesTimeOverride && <small className="muted">{note}</small>}
        <Marks results={data} unsupported={unsupported} failedVariables={failedVariables} />
        <div className="panel-actions">
          {panel.links.map((link, index) => (
            <FileLink key={index} link={link} values={values} className="file-link" />
          ))}
          {panel.description && (
            <Hint label="Description" icon={<Info />}>
              <Suspense>
                <Markdown text={interpolate(panel.description, values, 'html')} />
              </Suspense>
            </Hint>
          )}
          {requests.length > 0 && (
            <Tooltip label="Open in Query" openDelay={300}>
              <ActionIcon
                component={Link}
                href={queryPageLink(requests, period, view.isRelative && !note)}
                aria-label="Open in Query"
              >
                <ChartLine />
              </ActionIcon>
            </Tooltip>
          )}
          {requests[0]?.stepMs && !compactTypes.includes(panel.type) && (
            <Tooltip label="What changed?" openDelay={300}>
              <ActionIcon
                component={Link}
                href={changesLink(
                  targetFilter({}, requests[0].expr),
                  period.endMs - period.startMs,
                  period.endMs,
                )}
                aria-label="What changed?"
              >
                <ScanSearch />
              </ActionIcon>
            </Tooltip>
          )}
          {requests.length > 0 && <CreateAlert placed={placed} period={period} title={title} />}
          {!isAlone && (
            <IconButton
              label="View alone"
              icon={Maximize2}
              onClick={() => updateUrl((params) => params.set('viewPanel', key), true)}
            />
          )}
        </div>
      </header>
      <div ref={bodyRef} className="panel-body">
        {!data && isFetching && <Placeholder>Loading…</Placeholder>}
        {data && (
          <PanelBoundary results={data}>
            <EmptyQueryContext value={emptyQueryOf(data)}>
              <WithGaps warnings={data.warnings}>
                <PanelContent
                  panel={panel}
                  results={data}
                  unsupported={unsupported}
                  isOutdated={isPlaceholderData}
                  values={values}
                  zone={view.zone}
                  width={width}
                  height={height}
                />
              </WithGaps>
            </EmptyQueryContext>
          </PanelBoundary>
        )}
      </div>
      {data && isFetching && <small className="still-loading">Loading…</small>}
    </section>
  );
}

/** Intervals get their smallest values, so that the alert does not depend on the zoom. */
function CreateAlert({
  placed: { panel, values },
  period,
  title,
}: {
  placed: PlacedPanel;
  period: Period;
  title: string;
}) {
  const label = `${useRuleVerb('Create')} alert`;
  const expressions = panel.targets.map((target) =>
    expressionOf(
      target,
      layered(builtIns({ ...period, stepMs: 0 }, interpolate(target.minInterval, values)), values),
    ),
  );
  return (
    <Tooltip label={label} openDelay={300}>
      <ActionIcon component={Link} href={alertEditorLink(expressions, title)} aria-label={label}>
        <BellPlus />
      </ActionIcon>
    </Tooltip>
  );
}

function Hint({
  label,
  icon,
  tone,
  text,
  children,
}: {
  label: string;
  icon: ReactNode;
  tone?: Tone;
  text?: string;
  children: ReactNode;
}) {
  return (
    <Tooltip
      label={children}
      multiline
      className="panel-hint"
      events={{ hover: true, focus: true, touch: true }}
    >
      <button type="button" className="plain panel-mark" data-tone={tone} aria-label={label}>
        {icon}
        {text && <span>{text}</span>}
      </button>
    </Tooltip>
  );
}

function Marks({
  results,
  unsupported,
  failedVariables,
}: {
  failedVariables: string[];
  results: Results | undefined;
  unsupported: string[];
}) {
  const { errors = [], warnings = [] } = results ?? {};
  const isIncomplete = (text: string) => text.startsWith('incomplete');
  const marks: [Tone, string, string[]][] = [
    ['bad', 'Query failed', errors],
    ['bad', 'Variable failed', failedVariables.map((name) => `Failed to list the values of $${name}`)],
    ['bad', 'Incomplete', warnings.filter(isIncomplete)],
    ['warn', 'Warning', warnings.filter((text) => !isIncomplete(text))],
    ['warn', 'Not supported', unsupported],
  ];
  return marks
    .filter(([, , texts]) => texts.length > 0)
    .map(([tone, text, texts]) => (
      <Hint
        key={text}
        tone={tone}
        text={text}
        label={`${text}: ${texts.join('; ')}`}
        icon={tone === 'bad' ? <CircleAlert /> : <TriangleAlert />}
      >
        {texts.map((line) => (
          <p key={line}>{line}</p>
        ))}
      </Hint>
    ));
}

interface BoundaryState {
  error?: Error;
  results?: Results;
}

/** Tries again with each new result. */
class PanelBoundary extends Component<{ results: Results; children: ReactNode }, BoundaryState> {
  override state: BoundaryState = {};

  static getDerivedStateFromError = (error: Error) => ({ error });

  static getDerivedStateFromProps = ({ results }: { results: Results }, state: BoundaryState) =>
    results === state.results ? null : { results, error: undefined };

  override render() {
    const { error } = this.state;
    return error ? (
      <Placeholder tone="bad">Failed to draw this panel: {error.message}</Placeholder>
    ) : (
      this.props.children
    );
  }
}
