import 'uplot/dist/uPlot.min.css';
import '../query/query.css';
import './explore.css';
import { Group, NativeSelect, SegmentedControl } from '@mantine/core';
import { RefreshCw } from 'lucide-react';
import { useState } from 'react';
import { useDefaultRange } from '../../api/oldest_sample.ts';
import { FilterInput, IconButton } from '../../components/controls.tsx';
import { Loading } from '../../components/feedback.tsx';
import { PageHeader } from '../../components/layout.tsx';
import { parseDuration } from '../../lib/time.ts';
import { useParam } from '../../lib/url_state.ts';
import { InvalidLinkTimes, TimeControls } from '../query/time_controls.tsx';
import { Changes } from './changes.tsx';
import { MetricDetails } from './metric_details.tsx';
import { MetricList } from './metric_list.tsx';
import {
  filterWith,
  go,
  type Selection,
  selectorOfMatchers,
  timeParams,
  useLabels,
  useSelection,
} from './use_selection.ts';

const views = [
  { value: 'metrics', label: 'Metrics' },
  { value: 'changes', label: 'What changed?' },
];
const optionsMax = 1_000;

export default function ExplorePage() {
  const recentMs = parseDuration(useDefaultRange('1h') ?? '');
  return recentMs ? <Explore recentMs={recentMs} /> : <Loading />;
}

function Explore({ recentMs }: { recentMs: number }) {
  const selection = useSelection(recentMs);
  const [filter, setFilter] = useParam('filter');
  const [metric] = useParam('metric');
  const isChanges = useParam('view')[0] === 'changes';
  return (
    <>
      <PageHeader title="Explore">
        <IconButton label="Refresh" icon={RefreshCw} onClick={selection.refresh} />
      </PageHeader>
      <InvalidLinkTimes params={/^end$/} />
      <div className="toolbar">
        <FilterInput label="Filter metrics" example={'job="node"'} value={filter} onChange={setFilter} />
        <LabelPicker selection={selection} />
      </div>
      <Group gap={8} justify="space-between">
        <SegmentedControl
          aria-label="View"
          data={views}
          value={isChanges ? 'changes' : 'metrics'}
          onChange={(view) => go({ view: view === 'changes' ? view : '' })}
        />
        <TimeControls
          panel={selection.panel}
          hasStep={false}
          onChange={(change) => go(timeParams({ ...selection.panel, ...change }))}
        />
      </Group>
      {isChanges ? (
        <Changes selection={selection} />
      ) : metric ? (
        <MetricDetails name={metric} selection={selection} />
      ) : (
        <MetricList selection={selection} />
      )}
    </>
  );
}

/** Adds a matcher to the filter, from the labels and values that the selected series have. */
function LabelPicker({ selection }: { selection: Selection }) {
  const [label, setLabel] = useState('');
  const selector = selectorOfMatchers(selection.matchers);
  const labels = useLabels(selection, selector, '', optionsMax).data?.data ?? [];
  const values = useLabels(selection, selector, label, optionsMax).data?.data ?? [];
  const pick = (value: string) => {
    go({ filter: filterWith(label, value) });
    setLabel('');
  };
  return (
    <>
      <NativeSelect
        w={160}
        aria-label="Label to filter by"
        data={[{ value: '', label: 'Add a label…' }, ...labels.filter((name) => !name.startsWith('__'))]}
        value={label}
        onChange={(event) => setLabel(event.target.value)}
      />
      {label && (
        <NativeSelect
          w={180}
          aria-label={`Value of ${label}`}
          data={[
            {
              value: '',
              label: values.length < optionsMax ? 'Choose a value…' : `The first ${optionsMax} values…`,
            },
            ...values,
          ]}
          value=""
          onChange={(event) => pick(event.target.value)}
        />
      )}
    </>
  );
}
