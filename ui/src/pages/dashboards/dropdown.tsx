import { Button, Popover } from '@mantine/core';
import { ChevronDown } from 'lucide-react';
import { type ReactNode, useState } from 'react';

interface Props {
  label: ReactNode;
  /** Shown before the label. */
  lead?: ReactNode;
  children: (close: () => void) => ReactNode;
}

export function Dropdown({ label, lead, children }: Props) {
  const [isOpen, setOpen] = useState(false);
  return (
    <Popover opened={isOpen} onChange={setOpen} position="bottom-start" offset={4} trapFocus returnFocus>
      <Popover.Target>
        <Button
          size="xs"
          className="dropdown-button"
          leftSection={lead}
          rightSection={<ChevronDown />}
          onClick={() => setOpen(!isOpen)}
        >
          <span>{label}</span>
        </Button>
      </Popover.Target>
      <Popover.Dropdown className="dropdown card">{children(() => setOpen(false))}</Popover.Dropdown>
    </Popover>
  );
}
