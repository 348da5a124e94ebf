import { Button, Group, Loader, SegmentedControl } from '@mantine/core';
import { useMutation } from '@tanstack/react-query';
import { BellPlus, History, ListPlus, ListTree, Play, ScanSearch, WandSparkles, X } from 'lucide-react';
import { type Ref, useImperativeHandle, useMemo, useRef, useState } from 'react';
import { Link, useLocation } from 'wouter';
import { post } from '../../api/client.ts';
import { useRuleVerb } from '../../api/session.ts';
import { IconButton } from '../../components/controls.tsx';
import { Loading, Notice, Warnings } from '../../components/feedback.tsx';
import { changesLink, targetFilter } from '../../lib/explore_links.ts';
import { alertEditorLink } from '../../lib/url_state.ts';
import { commonLabels } from '../alerts/merge_alerts.ts';
import { Editor, type EditorHandle } from './editor.tsx';
import { Examples } from './examples.tsx';
import { HistoryDrawer, useHistory } from './history.tsx';
import { MetricsExplorer } from './metrics_explorer.tsx';
import { CanceledNotice, Result } from './panel_result.tsx';
import { type Panel, queryName, timeGrid } from './panel_state.ts';
import { TimeControls } from './time_controls.tsx';
import { type PanelProps, type PanelResult, usePanelQuery } from './use_panel_query.ts';
import { ruleGrid, useBuiltIns } from './variables.ts';

const tabs: { value: Panel['tab']; label: string }[] = [
  { value: 'table', label: 'Table' },
  { value: 'graph', label: 'Graph' },
  { value: 'explain', label: 'Explain' },
];

export interface PanelHandle {
  /** The text in the editors, which may not have run yet. */
  typed: () => Pick<Panel, 'expr' | 'more'>;
}

export function QueryPanel({
  panel,
  onChange,
  onRemove,
  refreshMs,
  ref,
}: PanelProps & { ref: Ref<PanelHandle>; onRemove?: () => void; refreshMs?: number }) {
  const editor = useRef<EditorHandle>(null);
  const [drawer, setDrawer] = useState<'metrics' | 'history'>();
  const [, navigate] = useLocation();
  const history = useHistory();
  const create = useRuleVerb('Create');
  const { query, isCanceled, cancel } = usePanelQuery(panel, refreshMs);
  const typed = () => editor.current?.text() ?? '';
  const moreEditors = useRef<(EditorHandle | null)[]>([]);
  const typedMore = () => panel.more.map((text, at) => moreEditors.current[at]?.text() ?? text);
  useImperativeHandle(ref, () => ({ typed: () => ({ expr: typed(), more: typedMore() }) }));
  /** The index of the focused additional expression, or -1 for the first expression. */
  const focused = useRef(-1);
  const withBuiltIns = useBuiltIns();
  const createAlert = async () =>
    navigate(
      alertEditorLink(
        await Promise.all([typed(), ...typedMore()].map((text) => withBuiltIns(text, ruleGrid))),
      ),
    );
  const format = useMutation({
    mutationFn: async () =>
      post<string>('format_query', { query: await withBuiltIns(typed(), timeGrid(panel, Date.now())) }),
    onSuccess: ({ data }) => editor.current?.replace(data),
  });
  const run = (expr: string, view?: Partial<Panel>) => {
    setDrawer(undefined);
    format.reset();
    editor.current?.replace(expr);
    history.add(expr);
    const more = typedMore();
    if (String([expr, ...more]) !== String([panel.expr, ...panel.more]))
      onChange({ ...view, expr, more, selected: [] });
    else if (view) onChange(view);
    else if (query.isEnabled) void query.refetch();
  };
  const insert = (text: string) => {
    const target = moreEditors.current[focused.current] ?? editor.current;
    const isFirstText = target?.text().trim() === '';
    target?.insert(text);
    if (isFirstText) run(typed());
    else setDrawer(undefined);
  };
  const changeMore = (more: string[]) => onChange({ expr: typed(), more, selected: [] });
  return (
    <section className="card query-panel">
      {panel.title && <h2>{panel.title}</h2>}
      <Group gap={8} align="start">
        {panel.more.length > 0 && <b className="query-name">{queryName(0)}</b>}
        <Editor
          ref={editor}
          expr={panel.expr}
          onFocus={() => {
            focused.current = -1;
          }}
          onRun={() => run(typed())}
        />
        <Group gap={4} ml="auto">
          <IconButton label="Explore metrics" icon={ListTree} onClick={() => setDrawer('metrics')} />
          <IconButton
            label="Add a query to this panel"
            icon={ListPlus}
            onClick={() => changeMore([...typedMore(), ''])}
          />
          <IconButton label="Query history" icon={History} onClick={() => setDrawer('history')} />
          <IconButton label="Format expression" icon={WandSparkles} onClick={format.mutate} />
          {onRemove && <IconButton label="Remove panel" icon={X} onClick={onRemove} />}
          <Button variant="filled" ml={4} leftSection={<Play />} onClick={() => run(typed())}>
            Run
          </Button>
        </Group>
      </Group>
      {panel.more.map((text, at) => (
        <Group key={`${panel.more.length} ${at}`} gap={8} align="start" wrap="nowrap">
          <b className="query-name">{queryName(at + 1)}</b>
          <Editor
            ref={(handle) => {
              moreEditors.current[at] = handle;
            }}
            expr={text}
            onFocus={() => {
              focused.current = at;
            }}
            onRun={() => run(typed())}
          />
          <IconButton
            label={`Remove query ${queryName(at + 1)}`}
            icon={X}
            onClick={() => changeMore(typedMore().toSpliced(at, 1))}
          />
        </Group>
      ))}
      <Group gap={8} justify="space-between">
        <div className="toolbar">
          <SegmentedControl
            aria-label="View"
            data={tabs}
            value={panel.tab}
            onChange={(tab) => run(typed(), { tab })}
          />
          {query.isEnabled && (
            <Button size="xs" leftSection={<BellPlus />} onClick={createAlert}>
              {create} alert
            </Button>
          )}
          {panel.tab === 'graph' && query.data && <ChangesButton panel={panel} result={query.data} />}
          {query.isFetching && (
            <Button size="xs" leftSection={<Loader size={12} />} onClick={cancel}>
              Cancel
            </Button>
          )}
        </div>
        <TimeControls panel={panel} onChange={onChange} />
      </Group>
      {format.error && (
        <Notice tone="bad" title="Failed to format the expression">
          {format.error.message}
        </Notice>
      )}
      {query.error && (
        <Notice tone="bad" title={query.data ? 'Query failed; showing the previous result' : 'Query failed'}>
          {query.error.message}
        </Notice>
      )}
      {!query.isEnabled && <Examples onPick={run} />}
      {query.isLoading && <Loading />}
      {isCanceled && <CanceledNotice result={query.data} />}
      <Warnings {...query.data} />
      {query.data && (
        <Result panel={panel} onChange={onChange} result={query.data} isOutdated={query.isPlaceholderData} />
      )}
      <MetricsExplorer opened={drawer === 'metrics'} onClose={() => setDrawer(undefined)} onPick={insert} />
      <HistoryDrawer opened={drawer === 'history'} onClose={() => setDrawer(undefined)} onPick={run} />
    </section>
  );
}

function ChangesButton({ panel: { rangeMs, endMs }, result }: { panel: Panel; result: PanelResult }) {
  const filter = useMemo(
    () => targetFilter(commonLabels(result.series.map(({ metric }) => metric)), result.exprs[0]),
    [result],
  );
  return (
    <Button
      size="xs"
      component={Link}
      href={changesLink(filter, rangeMs, endMs)}
      leftSection={<ScanSearch />}
    >
      What changed?
    </Button>
  );
}
