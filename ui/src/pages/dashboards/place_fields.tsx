import { Group, TextInput } from '@mantine/core';
import { useSession } from '../../api/session.ts';
import { TeamSelect } from '../../components/team_select.tsx';
import { useCatalog } from './catalog.ts';
import type { Place } from './stored.ts';

/** Chooses the folder of a dashboard, and the team and tenant of a new one. */
export function PlaceFields({
  place,
  isNew,
  onChange,
}: {
  place: Place;
  isNew: boolean;
  onChange: (place: Place) => void;
}) {
  const folders = new Set(useCatalog().data?.data.dashboards.map(({ folder }) => folder));
  const { hasTenants } = useSession();
  return (
    <Group gap="xs" grow>
      <div>
        <TextInput
          label="Folder"
          placeholder="Optional"
          list="folders"
          value={place.folder ?? ''}
          onChange={(event) => onChange({ ...place, folder: event.target.value })}
        />
        <datalist id="folders">
          {[...folders].map((value) => (
            <option key={value} value={value} />
          ))}
        </datalist>
      </div>
      {isNew && <TeamSelect value={place.team} onChange={(team) => onChange({ ...place, team })} />}
      {hasTenants && isNew && (
        <TextInput
          label="Tenant"
          placeholder="Your own, if you have one"
          value={place.tenant ?? ''}
          onChange={(event) => onChange({ ...place, tenant: event.target.value })}
        />
      )}
    </Group>
  );
}
