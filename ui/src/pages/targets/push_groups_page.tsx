import { Button, Drawer, Stack } from '@mantine/core';
import { useQuery } from '@tanstack/react-query';
import { Inbox } from 'lucide-react';
import { baseUrl, type Envelope, getList, request } from '../../api/client.ts';
import { useFlags } from '../../api/hooks.ts';
import { ConfirmButton, FilterInput } from '../../components/controls.tsx';
import { Empty, Loaded, NoMatches, Status } from '../../components/feedback.tsx';
import { Card, PageHeader, ShowMore } from '../../components/layout.tsx';
import { LabelChips, RelativeTime } from '../../components/values.tsx';
import { plural } from '../../lib/format.ts';
import { compileFilter, seriesName } from '../../lib/matchers.ts';
import { useParam } from '../../lib/url_state.ts';
import { type GroupResponse, readGroup } from './push_groups.ts';

type PushGroup = ReturnType<typeof readGroup>;

export function PushGroupsPage() {
  return (
    <>
      <PageHeader title="Pushgateway" description="Groups of metrics that batch jobs have pushed." />
      <Loaded query={useFlags()} what="flags">
        {(flags) =>
          flags['web.enable-pushgateway'] === 'true' ? (
            <GroupList />
          ) : (
            <Card>
              <Empty icon={Inbox} title="The Pushgateway is disabled">
                Start the nodes with <code>--web.enable-pushgateway</code>.
              </Empty>
            </Card>
          )
        }
      </Loaded>
    </>
  );
}

async function fetchGroups({ signal }: { signal: AbortSignal }): Promise<Envelope<PushGroup[]>> {
  const response = await getList<GroupResponse>('pushgateway/api/v1/metrics', signal);
  const groups = response.data.map(readGroup);
  return {
    ...response,
    data: groups.sort((a, b) => Number(a.isHealthy) - Number(b.isHealthy) || a.name.localeCompare(b.name)),
  };
}

function GroupList() {
  const query = useQuery({ queryKey: ['pushgateway'], queryFn: fetchGroups, refetchInterval: 15_000 });
  const [filter, setFilter] = useParam('filter');
  const [openPath, setOpenPath] = useParam('group');
  const matches = compileFilter(filter);
  const shown = (query.data?.data ?? []).filter(({ labels, families }) =>
    matches(labels, families.map(([name]) => name).join(' ')),
  );
  const open = shown.find(({ path }) => path === openPath);
  return (
    <>
      <div>
        <FilterInput label="Filter groups" example={'job="backup"'} value={filter} onChange={setFilter} />
      </div>
      <Loaded query={query} what="pushed groups">
        {(all) => (
          <Card>
            {all.length === 0 && (
              <Empty icon={Inbox} title="Nothing has been pushed">
                <code>echo 'example 1' | curl --data-binary @- {baseUrl}/pushgateway/metrics/job/test</code>
              </Empty>
            )}
            {all.length > 0 && shown.length === 0 && <NoMatches />}
            <ShowMore items={shown} first={50}>
              {(group) => <GroupRow key={group.path} group={group} onOpen={() => setOpenPath(group.path)} />}
            </ShowMore>
          </Card>
        )}
      </Loaded>
      <Drawer opened={open !== undefined} onClose={() => setOpenPath('')} title="Pushed metrics">
        {open && <Families group={open} />}
      </Drawer>
    </>
  );
}

function GroupRow({
  group: { labels, isHealthy, pushedMs, families, path },
  onOpen,
}: {
  group: PushGroup;
  onOpen: () => void;
}) {
  return (
    <div className="list-row">
      <div className="list-main">
        <LabelChips labels={labels} />
        <p className="muted">
          {plural(families.length, 'metric')} · last successful push <RelativeTime time={pushedMs} />
        </p>
      </div>
      <div className="toolbar">
        {!isHealthy && <Status tone="bad">last push failed</Status>}
        <Button size="compact-sm" onClick={onOpen}>
          Metrics
        </Button>
        <ConfirmButton
          needs="writer"
          label="Delete"
          title="Delete this group?"
          action={() => request(`pushgateway/${path}`, { method: 'DELETE' })}
        >
          The series of <code>{seriesName(labels)}</code> go stale until the next push. Stored samples are
          kept.
        </ConfirmButton>
      </div>
    </div>
  );
}

function Families({ group }: { group: PushGroup }) {
  return (
    <Stack gap="sm">
      <LabelChips labels={group.labels} />
      <ShowMore items={group.families} first={30}>
        {([name, { type, help, metrics }]) => (
          <Card
            key={name}
            title={<code>{name}</code>}
            aside={[type.toLowerCase(), help].filter(Boolean).join(' · ')}
          >
            <ShowMore items={metrics} first={10}>
              {({ labels, value, count, sum }) => (
                <div key={seriesName(labels)} className="list-row">
                  <div className="list-main">
                    <LabelChips labels={labels} />
                  </div>
                  <code>{value ?? `count ${count}, sum ${sum}`}</code>
                </div>
              )}
            </ShowMore>
          </Card>
        )}
      </ShowMore>
    </Stack>
  );
}
