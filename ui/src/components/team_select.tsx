import { NativeSelect } from '@mantine/core';
import { useSession } from '../api/session.ts';

/** Chooses the team that owns something new. A member of one team has no choice to make. */
export function TeamSelect({ value = '', onChange }: { value?: string; onChange: (team: string) => void }) {
  const { teams = [], restrictions } = useSession();
  const isRestricted = restrictions.length > 0;
  if (teams.length < (isRestricted ? 2 : 1)) return null;
  return (
    <NativeSelect
      label="Team"
      data={[{ value: '', label: isRestricted ? 'Choose a team' : 'None' }, ...teams]}
      value={value}
      onChange={(event) => onChange(event.target.value)}
    />
  );
}
