import { Button } from '@mantine/core';
import { BellOff, Plus } from 'lucide-react';
import type { ReactNode } from 'react';
import { Link } from 'wouter';
import { alertmanagerPath, request } from '../../api/client.ts';
import { useAlertmanager } from '../../api/hooks.ts';
import { useMay } from '../../api/session.ts';
import type { RoutedAlert, Silence } from '../../api/types.ts';
import { ConfirmButton, FilterInput, StateFilter } from '../../components/controls.tsx';
import { Empty, Loaded, NoMatches, Status } from '../../components/feedback.tsx';
import { Card, PageHeader, ShowMore } from '../../components/layout.tsx';
import { Chips, MaybeLink, RelativeTime } from '../../components/values.tsx';
import { plural } from '../../lib/format.ts';
import { compileFilter, formatMatcher, formatMatchers } from '../../lib/matchers.ts';
import { pageLink, useParam } from '../../lib/url_state.ts';
import { AlertmanagerRequired } from './alertmanager_required.tsx';
import { SilenceDrawer } from './silence_form.tsx';

const states = {
  active: ['good', 'ends'],
  pending: ['info', 'starts'],
  expired: ['neutral', 'ended'],
} as const;

export function SilencesPage() {
  return (
    <>
      <PageHeader
        title="Silences"
        description="A silence stops the notifications of matching alerts for a limited time."
      />
      <AlertmanagerRequired>
        <SilenceList />
        <SilenceDrawer />
      </AlertmanagerRequired>
    </>
  );
}

function SilenceList() {
  const query = useAlertmanager<Silence[]>('silences');
  const alerts = useAlertmanager<RoutedAlert[]>('alerts').data?.data;
  const [filter, setFilter] = useParam('filter');
  const [state, setState] = useParam('state');
  const [, openForm] = useParam('new');
  const matches = compileFilter(filter);
  const matching = (query.data?.data ?? []).filter(({ matchers, id, createdBy, comment }) =>
    matches(
      Object.fromEntries(matchers.map(({ name, value }) => [name, value])),
      `${id} ${createdBy} ${comment}`,
    ),
  );
  const shown = matching.filter(({ status }) => !state || status.state === state);
  return (
    <>
      <div className="toolbar">
        <FilterInput label="Filter silences" example={'job="node"'} value={filter} onChange={setFilter} />
        <StateFilter
          states={Object.keys(states)}
          itemStates={matching.map(({ status }) => status.state)}
          value={state}
          onChange={setState}
        />
        <ForResponders>
          <Button variant="filled" leftSection={<Plus />} onClick={() => openForm('{}')}>
            New silence
          </Button>
        </ForResponders>
      </div>
      <Loaded query={query} what="silences">
        {(all) => (
          <Card>
            {all.length === 0 && (
              <Empty icon={BellOff} title="No silences">
                <ForResponders>Create one here, or from an alert.</ForResponders>
              </Empty>
            )}
            {all.length > 0 && shown.length === 0 && <NoMatches />}
            <ShowMore items={shown} first={50}>
              {(silence) => <SilenceRow key={silence.id} silence={silence} alerts={alerts} />}
            </ShowMore>
          </Card>
        )}
      </Loaded>
    </>
  );
}

function SilenceRow({ silence, alerts }: { silence: Silence; alerts?: RoutedAlert[] }) {
  const [, edit] = useParam('edit');
  const { id, matchers } = silence;
  const { state } = silence.status;
  const [tone, event] = states[state];
  const silenced = alerts?.filter(({ status }) => status.silencedBy.includes(id));
  return (
    <div className="list-row">
      <div style={{ width: 76 }}>
        <Status tone={tone}>{state}</Status>
      </div>
      <div className="list-main">
        <Chips texts={matchers.map(formatMatcher)} />
        <p>
          <MaybeLink text={silence.comment} />
        </p>
        <p className="muted">
          {silence.acknowledges && 'Acknowledged by '}
          {silence.createdBy} ·{' '}
          {silence.acknowledges && state === 'active' ? 'ends when the alert resolves, or' : event}{' '}
          <RelativeTime time={state === 'pending' ? silence.startsAt : silence.endsAt} />
          {state === 'active' && silenced && (
            <>
              {' '}
              ·{' '}
              <Link href={pageLink('/alerts', { filter: formatMatchers(matchers) })}>
                silences {plural(silenced.length, 'alert')}
              </Link>
            </>
          )}
        </p>
      </div>
      <div className="toolbar">
        {!silence.acknowledges && (
          <ForResponders>
            <Button size="compact-sm" onClick={() => edit(id)}>
              {state === 'expired' ? 'Recreate' : 'Edit'}
            </Button>
          </ForResponders>
        )}
        {state !== 'expired' && (
          <ConfirmButton
            label="Expire"
            needs="responder"
            title="Expire this silence?"
            action={() => request(`${alertmanagerPath}/silence/${id}`, { method: 'DELETE' })}
          >
            Alerts that match <code>{formatMatchers(matchers)}</code> will send notifications again.
          </ConfirmButton>
        )}
      </div>
    </div>
  );
}

function ForResponders({ children }: { children: ReactNode }) {
  return useMay('responder') && children;
}
