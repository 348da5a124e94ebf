import { TextInput } from '@mantine/core';
import { Check } from 'lucide-react';
import { useState } from 'react';
import {
  allOption,
  dependentsOf,
  type Selection,
  type Variable,
} from '../../../../src/server/dashboards/index.ts';
import { CommitInput } from '../../components/controls.tsx';
import { formatCount } from '../../lib/format.ts';
import { updateUrl, useUrlParams } from '../../lib/url_state.ts';
import { AdHocFilters } from './ad_hoc_filters.tsx';
import { Dropdown } from './dropdown.tsx';
import type { View } from './use_view.ts';

const listedMax = 200;
const searchableMin = 8;

/** Variables that depend on this one return to their defaults, because their values may no longer exist. */
function select(name: string, values: readonly string[], variables: readonly Variable[]) {
  updateUrl((params) => {
    for (const dependent of dependentsOf(name, variables))
      if (params.get(`var-${dependent}`) !== allOption) params.delete(`var-${dependent}`);
    params.delete(`var-${name}`);
    for (const value of values) params.append(`var-${name}`, value);
  }, true);
}

export function VariableBar({
  view: { variables, selections },
  includes,
}: {
  view: View;
  includes: (name: string) => boolean;
}) {
  return variables.map((variable, index) => {
    const { name, label, type, isHidden, isPrometheus } = variable;
    const selection = selections.get(name);
    if (isHidden || selection === undefined || !includes(name)) return null;
    if ((type === 'query' || type === 'adhoc') && !isPrometheus) return null;
    const onSelect = (values: readonly string[]) => select(name, values, variables);
    if (type === 'adhoc')
      return <AdHocFilters key={index} label={label} selection={selection} onSelect={onSelect} />;
    if (type === 'textbox')
      return (
        <div key={index} className="text-variable">
          <span className="muted">{label}</span>
          <CommitInput
            size="xs"
            w={140}
            aria-label={label}
            value={selection.selected[0] ?? ''}
            onCommit={(text) => void onSelect([text])}
          />
        </div>
      );
    return (
      <Dropdown
        key={index}
        lead={<span className="muted">{label}</span>}
        label={(selection.texts ?? selection.values).join(', ') || 'None'}
      >
        {(close) => <Choices variable={variable} selection={selection} onSelect={onSelect} close={close} />}
      </Dropdown>
    );
  });
}

interface ChoicesProps {
  variable: Variable;
  selection: Selection;
  onSelect: (values: readonly string[]) => void;
  close: () => void;
}

function Choices({ variable: { name, label, isMulti, hasAll }, selection, onSelect, close }: ChoicesProps) {
  const [search, setSearch] = useState('');
  const linked = useUrlParams().getAll(`var-${name}`);
  // The URL is ahead of the selection while dependent variables load.
  const selected = linked.length > 0 ? linked : selection.selected;
  const options = [...(hasAll ? [{ value: allOption, text: 'All' }] : []), ...selection.options];
  const found = options.filter(({ text }) => text.toLowerCase().includes(search.toLowerCase()));
  const choose = (value: string) => {
    if (!isMulti || value === allOption) {
      onSelect([value]);
      return close();
    }
    const others = selected.filter((one) => one !== value && one !== allOption);
    onSelect(selected.includes(value) ? others : [...others, value]);
  };
  return (
    <>
      {options.length >= searchableMin && (
        <TextInput
          size="xs"
          mb={4}
          aria-label={`Search ${label}`}
          placeholder="Search"
          value={search}
          onChange={(event) => setSearch(event.target.value)}
          onKeyDown={({ key }) => key === 'Enter' && found[0] && choose(found[0].value)}
        />
      )}
      <div className="choices" data-multi={isMulti}>
        {found.slice(0, listedMax).map(({ value, text }) => (
          <button
            key={value}
            type="button"
            className="plain"
            aria-pressed={selected.includes(value)}
            onClick={() => choose(value)}
          >
            <Check />
            {text || '(empty)'}
          </button>
        ))}
        {found.length === 0 && <p className="muted">No values</p>}
        {found.length > listedMax && (
          <p className="muted">Search to see {formatCount(found.length - listedMax)} more</p>
        )}
      </div>
    </>
  );
}
