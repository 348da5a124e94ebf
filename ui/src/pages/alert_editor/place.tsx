/** Where a rule is stored, and what that means for the series that it reads. */
import { Group, TextInput } from '@mantine/core';
import { useQuery } from '@tanstack/react-query';
import { useMemo, useState } from 'react';
import { useApi } from '../../api/hooks.ts';
import { useSession } from '../../api/session.ts';
import type { RuleGroup } from '../../api/types.ts';
import { CommitInput } from '../../components/controls.tsx';
import { Notice } from '../../components/feedback.tsx';
import { TeamSelect } from '../../components/team_select.tsx';
import { useParam } from '../../lib/url_state.ts';
import { groupIn, type Place, storedGroups } from './requests.ts';

/** Each user starts in a namespace of their own, because a group stays limited to the selectors of its first author. */
export function useNewPlace(enabled: boolean) {
  const defaults = { Namespace: useSession().user ?? 'default', Group: 'alerts' };
  const [typed, setTyped] = useState(defaults);
  const tenant = useParam('tenant')[0] || undefined;
  const [chosen, setTeam] = useParam('team');
  const team = chosen || undefined;
  const stored = useQuery({
    queryKey: ['stored groups', tenant, team],
    queryFn: () => storedGroups({ tenant, team }),
    enabled,
  }).data;
  const namespace = typed.Namespace.trim() || defaults.Namespace;
  const name = typed.Group.trim() || defaults.Group;
  const place = useMemo(
    () => ({ namespace, tenant, team, group: groupIn(stored, namespace, name) }),
    [stored, namespace, name, tenant, team],
  );
  const known = {
    Namespace: [...(stored?.keys() ?? [])],
    Group: (stored?.get(namespace) ?? []).map((group) => group.name),
  };
  const fields = (['Namespace', 'Group'] as const).map((label) => (
    <div key={label}>
      <TextInput
        label={label}
        list={`known${label}`}
        value={typed[label]}
        onChange={(event) => setTyped({ ...typed, [label]: event.target.value })}
      />
      <datalist id={`known${label}`}>
        {known[label].map((value) => (
          <option key={value} value={value} />
        ))}
      </datalist>
    </div>
  ));
  return {
    place,
    fields: (
      <Group gap="xs" grow>
        <TeamSelect value={team} onChange={setTeam} />
        {fields}
      </Group>
    ),
  };
}

export function TenantField() {
  const [tenant, setTenant] = useParam('tenant');
  return (
    (useSession().hasTenants || tenant !== '') && (
      <CommitInput
        w={150}
        aria-label="Tenant"
        placeholder="Tenant, if any"
        value={tenant}
        onCommit={(text) => void setTenant(text)}
      />
    )
  );
}

export function RestrictionNotice({ place: { namespace, group, tenant, team } }: { place: Place }) {
  const { data } = useApi<{ groups: RuleGroup[] }>('rules', {
    exclude_alerts: 'true',
    'rule_group[]': group.name,
  });
  const { restrictions } = useSession();
  const selectors = data?.data.groups.find(
    (one) => one.file === namespace && one.tenant === tenant && one.team === team,
  )?.selectors;
  if (!selectors || String(restrictions) === selectors) return null;
  return (
    <Notice tone="warn" title={`The group ${group.name} in ${namespace} reads only ${selectors}`}>
      The rule will not read other series, even if they appear below. The group's owners can change it.
    </Notice>
  );
}
