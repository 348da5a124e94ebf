import { Button, Group, Modal, NativeSelect, Stack } from '@mantine/core';
import { useMutation, useQuery } from '@tanstack/react-query';
import { type ReactNode, useState } from 'react';
import { ConfirmButton } from '../../components/controls.tsx';
import { Loaded, Notice, Status } from '../../components/feedback.tsx';
import { Card } from '../../components/layout.tsx';
import { useParam } from '../../lib/url_state.ts';
import { TenantField } from '../alert_editor/place.tsx';
import {
  type Config,
  draftOf,
  integrationsOf,
  type Kind,
  kinds,
  matchersText,
  type Receiver,
  routesTo,
  simpleRoute,
  withoutReceiver,
} from './draft.ts';
import { Failure, ReceiverForm, YamlForm } from './forms.tsx';
import { deleteConfig, loadTeam, saveConfig, type Team, testReceiver, wholeCluster } from './requests.ts';

export default function TeamCard() {
  const tenant = useParam('tenant')[0] || undefined;
  const [id, setId] = useParam('team');
  const query = useQuery({
    queryKey: ['team routing', tenant, id],
    queryFn: async () => ({ data: await loadTeam(tenant, id) }),
  });
  const { teams = [], team: chosen } = query.data?.data ?? {};
  const choice = (
    <>
      <TenantField />
      {teams.length > 1 && (
        <NativeSelect
          aria-label="Team"
          data={teams.map((one) => one.id)}
          value={chosen?.id}
          onChange={(event) => setId(event.target.value)}
        />
      )}
    </>
  );
  return (
    <Card
      title={
        chosen?.id === wholeCluster ? 'Receivers of all alerts' : `Receivers of ${chosen?.id ?? 'teams'}`
      }
      aside={choice}
      padded
    >
      <Loaded query={query} what="the receivers">
        {({ team, continues }) =>
          team ? (
            <Receivers key={team.id} team={team} continues={continues} />
          ) : (
            <p className="muted">
              No team has receivers yet. A tenant, or an editor with selectors, can add them here.
            </p>
          )
        }
      </Loaded>
    </Card>
  );
}

function Receivers({ team, continues }: { team: Team; continues: boolean }) {
  // An open form keeps the version that it began with, so that it cannot overwrite a later one.
  const [dialog, setDialog] = useState<{ title: string; form: ReactNode }>();
  const props = { team, onClose: () => setDialog(undefined) };
  const config = team.stored?.config;
  const add = () => setDialog({ title: 'Add a receiver', form: <ReceiverForm {...props} /> });
  const editYaml = () => setDialog({ title: `Configuration of ${team.id}`, form: <YamlForm {...props} /> });
  const edit = (receiver: Receiver) => {
    const original = config && draftOf(config, receiver);
    if (original)
      setDialog({ title: `Edit ${receiver.name}`, form: <ReceiverForm {...props} original={original} /> });
    else editYaml();
  };
  return (
    <Stack gap="sm">
      <p className="muted">
        {config ? 'These receivers get' : 'Add a receiver to get'}{' '}
        {team.id === wholeCluster ? (
          'every alert'
        ) : (
          <>
            the alerts with <code>{team.selectors}</code>
          </>
        )}
        , {continues || team.id === wholeCluster ? 'in addition to' : 'instead of'} the cluster's main route.
      </p>
      {config?.receivers.map((receiver) => (
        <ReceiverRow
          key={receiver.name + team.stored?.version}
          team={team}
          config={config}
          receiver={receiver}
          onEdit={() => edit(receiver)}
        />
      ))}
      <Group gap="xs">
        <Button size="compact-sm" variant="filled" onClick={add}>
          Add receiver
        </Button>
        <Button size="compact-sm" onClick={editYaml}>
          Edit YAML
        </Button>
        {config && (
          <ConfirmButton
            label="Delete all"
            title={`Delete the configuration of ${team.id}?`}
            needs="editor"
            action={() => deleteConfig(team)}
          >
            This deletes its receivers, routes, templates and secrets. Its alerts then follow only the main
            route.
          </ConfirmButton>
        )}
      </Group>
      <Modal
        opened={dialog !== undefined}
        onClose={props.onClose}
        closeOnClickOutside={false}
        title={dialog?.title}
        size="lg"
      >
        {dialog?.form}
      </Modal>
    </Stack>
  );
}

function alertsOf(config: Config, name: string): string {
  if (config.route.receiver === name) return config.route.routes?.length ? 'All other alerts' : 'All alerts';
  if (routesTo(config, name).length === 0) return 'No route leads here';
  return matchersText(simpleRoute(config, name)) ?? 'See the routes below';
}

interface RowProps {
  team: Team;
  config: Config;
  receiver: Receiver;
  onEdit: () => void;
}

function ReceiverRow({ team, config, receiver, onEdit }: RowProps) {
  const { name } = receiver;
  const test = useMutation({ mutationFn: () => testReceiver(team, config, name) });
  const integrations = integrationsOf(receiver);
  const isDeletable = simpleRoute(config, name) || routesTo(config, name).length === 0;
  return (
    <section className="box" aria-label={name}>
      <Group gap="xs">
        <b>{name}</b>
        {integrations.map(({ kind }, at) => (
          <Status key={at} tone="neutral">
            {kinds[kind as Kind]?.label ?? kind}
          </Status>
        ))}
        {integrations.length === 0 && <Status tone="warn">notifies nobody</Status>}
        <span className="muted">{alertsOf(config, name)}</span>
        <Group gap="xs" ml="auto">
          {isDeletable && (
            <ConfirmButton
              label="Delete"
              title={`Delete ${name}?`}
              needs="editor"
              action={() => saveConfig(team, withoutReceiver(config, name))}
            >
              Its alerts go to the next route that matches, or to {config.route.receiver}.
            </ConfirmButton>
          )}
          <Button
            size="compact-sm"
            disabled={integrations.length === 0}
            loading={test.isPending}
            onClick={() => test.mutate()}
          >
            Send test
          </Button>
          <Button size="compact-sm" onClick={onEdit}>
            Edit
          </Button>
        </Group>
      </Group>
      {test.isSuccess && <Notice tone="good" title="The test notification was delivered" />}
      <Failure title="The test failed" error={test.error} />
    </section>
  );
}
