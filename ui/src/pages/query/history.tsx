import { Button, Drawer, Stack } from '@mantine/core';
import { useLocalStorage } from '@mantine/hooks';
import { History } from 'lucide-react';
import { useState } from 'react';
import { FilterInput } from '../../components/controls.tsx';
import { Empty } from '../../components/feedback.tsx';
import { containsPhrase } from '../../lib/matchers.ts';

const entriesMax = 100;
const noEntries: string[] = [];

export function useHistory() {
  const [entries, setEntries] = useLocalStorage({ key: 'torchring.history', defaultValue: noEntries });
  const add = (expr: string) => {
    if (expr.trim()) setEntries([...new Set([expr, ...entries])].slice(0, entriesMax));
  };
  return { entries, add, clear: () => setEntries(noEntries) };
}

export function HistoryDrawer({
  opened,
  onClose,
  onPick,
}: {
  opened: boolean;
  onClose: () => void;
  onPick: (expr: string) => void;
}) {
  const { entries, clear } = useHistory();
  const [filter, setFilter] = useState('');
  const shown = entries.filter((expr) => containsPhrase(expr, filter));
  return (
    <Drawer opened={opened} onClose={onClose} title="Query history">
      <Stack gap="xs">
        <div className="toolbar">
          <FilterInput label="Search history" value={filter} onChange={setFilter} />
          <Button onClick={clear} disabled={entries.length === 0}>
            Clear history
          </Button>
        </div>
        {shown.map((expr) => (
          <button key={expr} type="button" className="box suggestion" onClick={() => onPick(expr)}>
            <code>{expr}</code>
          </button>
        ))}
        {shown.length === 0 && (
          <Empty icon={History} title="No queries found">
            This browser keeps your last {entriesMax} queries.
          </Empty>
        )}
      </Stack>
    </Drawer>
  );
}
