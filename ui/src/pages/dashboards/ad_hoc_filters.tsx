import { filterParameter, type Selection } from '../../../../src/server/dashboards/index.ts';
import { CommitInput } from '../../components/controls.tsx';
import { operatorOf, parseFilter } from '../../lib/matchers.ts';

interface Props {
  label: string;
  selection: Selection;
  onSelect: (values: readonly string[]) => void;
}

export function AdHocFilters({ label, selection, onSelect }: Props) {
  const text = selection.values.join(', ');
  const commit = (typed: string) => {
    const { matchers, words } = parseFilter(typed);
    if (words[0]) return `Expected name="value" but found ${words[0].text}`;
    const filters = matchers.map((one) =>
      filterParameter({ key: one.name, operator: operatorOf(one), value: one.value }),
    );
    // Without the parameter, the saved filters would apply again.
    onSelect(filters.length > 0 ? filters : ['']);
    return undefined;
  };
  return (
    <div className="text-variable">
      <span className="muted">{label}</span>
      <CommitInput
        size="xs"
        w={`clamp(160px, ${text.length + 4}ch, 60vw)`}
        aria-label={label}
        placeholder={'name="value"'}
        spellCheck={false}
        value={text}
        onCommit={commit}
      />
    </div>
  );
}
