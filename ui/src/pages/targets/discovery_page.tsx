import { Radar } from 'lucide-react';
import { useApi, useCluster } from '../../api/hooks.ts';
import type { DiscoveredTarget, Targets } from '../../api/types.ts';
import { FilterInput, StateFilter } from '../../components/controls.tsx';
import { type Column, DataTable, textColumn } from '../../components/data_table.tsx';
import { Empty, ErrorText, Loaded, Notice, Status } from '../../components/feedback.tsx';
import { Card, PageHeader, ShowMore } from '../../components/layout.tsx';
import { LabelChips } from '../../components/values.tsx';
import { plural } from '../../lib/format.ts';
import { compileFilter } from '../../lib/matchers.ts';
import { useParam } from '../../lib/url_state.ts';
import { InvalidTargets } from './invalid_targets.tsx';
import { PoolSelect } from './pool_select.tsx';
import { RelabelingButton, RelabelingDrawer } from './relabeling.tsx';

const stateOf = ({ labels, error }: DiscoveredTarget) => (error ? 'invalid' : labels ? 'active' : 'dropped');
const tones = { active: 'good', dropped: 'neutral', invalid: 'bad' } as const;
const labelsShownMax = 6;

const columns: Column<DiscoveredTarget>[] = [
  {
    ...textColumn('State', stateOf, 80),
    cell: (target) => <Status tone={tones[stateOf(target)]}>{stateOf(target)}</Status>,
  },
  textColumn('Address', ({ discoveredLabels }) => discoveredLabels['__address__'] ?? '', 180),
  textColumn('Scrape pool', ({ scrapePool }) => scrapePool, 130),
  {
    title: 'Discovered labels',
    cell: ({ discoveredLabels, error }) => {
      const entries = Object.entries(discoveredLabels).filter(([name]) => !/^(__\w+__|job)$/.test(name));
      return (
        <>
          <ErrorText>{error}</ErrorText>
          <LabelChips labels={Object.fromEntries(entries.slice(0, labelsShownMax))} />
          {entries.length > labelsShownMax && (
            <span className="muted"> and {entries.length - labelsShownMax} more</span>
          )}
        </>
      );
    },
  },
  { title: 'Details', width: 96, cell: (target) => <RelabelingButton target={target} /> },
];

function countUnlisted({ droppedTargets, droppedTargetCounts }: Targets, pool: string): number {
  const dropped = Object.entries(droppedTargetCounts ?? {})
    .filter(([name]) => !pool || name === pool)
    .reduce((sum, [, count]) => sum + count, 0);
  return Math.max(0, dropped - droppedTargets.length);
}

export function DiscoveryPage() {
  const [pool] = useParam('pool');
  const [filter, setFilter] = useParam('search');
  const [state, setState] = useParam('state');
  const query = useApi<Targets>('targets', { scrapePool: pool || undefined }, { refreshMs: 30_000 });
  const found = query.data?.data;
  const targets = found && [...(found.invalidTargets ?? []), ...found.activeTargets, ...found.droppedTargets];
  const unlisted = query.data ? countUnlisted(query.data.data, pool) : 0;
  const matches = compileFilter(filter);
  const matching = (targets ?? []).filter(
    ({ discoveredLabels, labels }) => !filter || matches({ ...discoveredLabels, ...labels }),
  );
  const none = (
    <Empty icon={Radar} title="No targets discovered">
      Check the static and service discovery sections under <code>scrape_configs</code>.
    </Empty>
  );
  return (
    <>
      <PageHeader
        title="Discovery"
        description="Targets as service discovery found them, including those that relabeling dropped."
      />
      <DiscoveryFailures />
      <InvalidTargets />
      <div className="toolbar">
        <FilterInput label="Filter targets" example={'job="node"'} value={filter} onChange={setFilter} />
        <PoolSelect />
        <StateFilter
          states={Object.keys(tones)}
          itemStates={matching.map(stateOf)}
          unlisted={{ dropped: filter ? 0 : unlisted }}
          value={state}
          onChange={setState}
        />
      </div>
      {unlisted > 0 && ['', 'dropped'].includes(state) && (
        <Notice
          tone="info"
          title={`${plural(unlisted, 'dropped target is', 'dropped targets are')} not listed`}
        >
          Raise <code>keep_dropped_targets</code> to list and search them.
        </Notice>
      )}
      <Loaded query={query} what="discovered targets">
        {() => (
          <Card>
            {targets?.length === 0 ? (
              none
            ) : (
              <DataTable
                label="Discovered targets"
                rows={matching.filter((target) => !state || stateOf(target) === state)}
                columns={columns}
              />
            )}
          </Card>
        )}
      </Loaded>
      <RelabelingDrawer targets={targets} />
    </>
  );
}

function DiscoveryFailures() {
  const failures = useCluster().data?.data.problems?.filter(({ code }) => code === 'discovery_failed') ?? [];
  return (
    <ShowMore items={[...Map.groupBy(failures, ({ message }) => message)]} first={3}>
      {([message, reports]) => (
        <Notice
          key={message}
          tone="bad"
          title={`Discovery is failing on ${reports.map(({ node }) => node).join(', ')}`}
        >
          {message}
        </Notice>
      )}
    </ShowMore>
  );
}
