import { Button } from '@mantine/core';
import { Crosshair } from 'lucide-react';
import { useMemo } from 'react';
import { Link } from 'wouter';
import { useApi } from '../../api/hooks.ts';
import { useMay } from '../../api/session.ts';
import type { Target, Targets } from '../../api/types.ts';
import { ActiveFilter, FilterInput, StateFilter } from '../../components/controls.tsx';
import { type Column, DataTable, numberColumn, textColumn } from '../../components/data_table.tsx';
import { Empty, ErrorText, Loaded, Status } from '../../components/feedback.tsx';
import { Card, PageHeader } from '../../components/layout.tsx';
import { LabelChips, MaybeLink, RelativeTime } from '../../components/values.tsx';
import { changesLink, targetFilter } from '../../lib/explore_links.ts';
import { formatCount, formatSeconds } from '../../lib/format.ts';
import { compileFilter, withMatcher } from '../../lib/matchers.ts';
import { updateUrl, useParam, useUrlParams } from '../../lib/url_state.ts';
import { FindingsBox } from '../findings/findings_box.tsx';
import { useFindings } from '../findings/use_findings.ts';
import { DropRule } from './drop_rule.tsx';
import { InvalidTargets } from './invalid_targets.tsx';
import { PoolSelect } from './pool_select.tsx';
import { RelabelingButton, RelabelingDrawer } from './relabeling.tsx';

const recentMs = 15 * 60_000;
const tones = { up: 'good', down: 'bad', unknown: 'neutral' } as const;

function filterByLabel(name: string, value: string) {
  updateUrl((params) => params.set('search', withMatcher(params.get('search') ?? '', name, value)));
}

const columns: Column<Target>[] = [
  {
    ...textColumn<Target>('Health', ({ health }) => health, 76),
    cell: ({ health }) => <Status tone={tones[health]}>{health}</Status>,
  },
  {
    title: 'Endpoint',
    sortBy: ({ scrapeUrl }) => scrapeUrl,
    cell: ({ globalUrl, labels, lastError, node, fetchedBy, fetchReason }) => (
      <div className="list-main">
        <MaybeLink text={globalUrl} />
        <LabelChips labels={labels} onPick={filterByLabel} />
        {fetchedBy && (
          <span className="muted">
            Fetched by {fetchedBy} for {node}: {fetchReason}
          </span>
        )}
        <ErrorText>{lastError}</ErrorText>
        <DropRule error={lastError} />
      </div>
    ),
  },
  textColumn('Scraped by', ({ node }) => node, 100),
  numberColumn(
    'Last scrape',
    ({ lastScrape }) => Date.parse(lastScrape),
    (time) => <RelativeTime time={time} />,
  ),
  numberColumn('Duration', ({ lastScrapeDuration }) => lastScrapeDuration, formatSeconds, 70),
  {
    title: 'Details',
    width: 104,
    cell: (target) => (
      <div className="toolbar">
        <Link href={changesLink(targetFilter(target.labels), recentMs)}>What changed?</Link>
        <RelabelingButton target={target} />
      </div>
    ),
  },
];

export function TargetsPage() {
  const [pool] = useParam('pool');
  const [filter, setFilter] = useParam('search');
  const [health, setHealth] = useParam('health');
  const query = useApi<Targets>(
    'targets',
    { state: 'active', scrapePool: pool || undefined },
    { refreshMs: 15_000 },
  );
  const findings = useFindings();
  const params = useUrlParams();
  const targets = query.data?.data.activeTargets;
  const matching = useMemo(() => {
    const matches = compileFilter(filter);
    const exceptions = params.getAll('except').map(compileFilter);
    return (targets ?? [])
      .filter(({ labels }) => !exceptions.some((isExcepted) => isExcepted(labels)))
      .filter(({ labels, scrapeUrl, node, lastError, fetchedBy }) =>
        matches(labels, `${scrapeUrl} ${node} ${lastError} ${fetchedBy ? `fetched by ${fetchedBy}` : ''}`),
      )
      .sort((a, b) => Number(b.health === 'down') - Number(a.health === 'down'));
  }, [targets, filter, params]);
  const none = !useMay('unrestricted') ? (
    <Empty icon={Crosshair} title="No active targets">
      No target has labels that you may see.
    </Empty>
  ) : (
    <Empty icon={Crosshair} title="No active targets">
      Add a job under <code>scrape_configs</code>, or see whether{' '}
      <Link href="/service-discovery">discovered targets</Link> were dropped.
    </Empty>
  );
  return (
    <>
      <PageHeader
        title="Targets"
        description="Everything that the cluster scrapes. Targets that are down come first."
      />
      <FindingsBox query={findings} isOnTargets />
      <InvalidTargets />
      <div className="toolbar">
        <FilterInput label="Filter targets" example={'job="node"'} value={filter} onChange={setFilter} />
        <PoolSelect />
        <StateFilter
          states={Object.keys(tones)}
          itemStates={matching.map((target) => target.health)}
          value={health}
          onChange={setHealth}
        />
        {params.getAll('except').map((text) => (
          <ActiveFilter
            key={text}
            text={`Except ${text}`}
            onClear={() => updateUrl((next) => next.delete('except', text))}
          />
        ))}
      </div>
      {!pool && <PoolHealth targets={targets ?? []} />}
      <Loaded query={query} what="targets">
        {({ activeTargets }) => (
          <Card>
            {activeTargets.length === 0 ? (
              none
            ) : (
              <DataTable
                label="Targets"
                rows={matching.filter((target) => !health || target.health === health)}
                columns={columns}
                rowHeight={61}
                maxHeight="max(400px, 100dvh - 222px)"
              />
            )}
          </Card>
        )}
      </Loaded>
      <RelabelingDrawer targets={targets} />
    </>
  );
}

const poolsShownMax = 12;

/** The least healthy pools first. */
function PoolHealth({ targets }: { targets: Target[] }) {
  const [, setPool] = useParam('pool', '', { push: true });
  const pools = [...Map.groupBy(targets, ({ scrapePool }) => scrapePool)]
    .map(([name, members]) => ({
      name,
      total: members.length,
      up: members.filter(({ health }) => health === 'up').length,
    }))
    .sort((a, b) => a.up / a.total - b.up / b.total);
  if (pools.length < 2) return null;
  return (
    <div className="toolbar">
      {pools.slice(0, poolsShownMax).map(({ name, up, total }) => (
        <Button
          key={name}
          size="compact-sm"
          onClick={() => setPool(name)}
          rightSection={
            <span className="toned" data-tone={up === total ? 'good' : 'bad'}>
              {formatCount(up)}/{formatCount(total)} up
            </span>
          }
        >
          {name}
        </Button>
      ))}
      {pools.length > poolsShownMax && <span className="muted">and {pools.length - poolsShownMax} more</span>}
    </div>
  );
}
