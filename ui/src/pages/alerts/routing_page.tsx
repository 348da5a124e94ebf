import { TextInput } from '@mantine/core';
import { useDebouncedValue } from '@mantine/hooks';
import { ArrowRight } from 'lucide-react';
import { lazy, Suspense } from 'react';
import { useAlertmanager, useFeatures } from '../../api/hooks.ts';
import { useMay } from '../../api/session.ts';
import { Loaded, Loading, Notice, Status } from '../../components/feedback.tsx';
import { Card, PageHeader } from '../../components/layout.tsx';
import { Chips } from '../../components/values.tsx';
import { parseFilter } from '../../lib/matchers.ts';
import { useParam } from '../../lib/url_state.ts';
import { AlertmanagerRequired } from './alertmanager_required.tsx';

interface Route {
  receiver: string;
  matchers: string[];
  continue: boolean;
  groupBy: string[];
  groupWait: string;
  groupInterval: string;
  repeatInterval: string;
  muteTimeIntervals: string[];
  activeTimeIntervals: string[];
  matched: boolean;
  routes: Route[];
  /** Only on the root. */
  matchedReceivers?: string[];
}

const TeamCard = lazy(() => import('../team_routing/team_card.tsx'));

export function RoutingPage() {
  return (
    <>
      <PageHeader
        title="Routing"
        description="An alert follows the first matching route on each level, unless that route continues."
      />
      <AlertmanagerRequired>
        <OwnReceivers />
        <RouteTester />
      </AlertmanagerRequired>
    </>
  );
}

function OwnReceivers() {
  const features = useFeatures().data?.data;
  const [isEditor, seesAll] = [useMay('editor'), useMay('unrestricted')];
  if (!features || !isEditor) return null;
  if (features.api?.team_routing)
    return (
      <Suspense fallback={<Loading />}>
        <TeamCard />
      </Suspense>
    );
  return seesAll ? (
    <p className="muted">
      To add receivers here, start the nodes with <code>--alertmanager.teams.enable</code>.
    </p>
  ) : (
    <Notice tone="info" title="Teams cannot add their own receivers on this cluster">
      An admin can allow it with <code>--alertmanager.teams.enable</code>.
    </Notice>
  );
}

function RouteTester() {
  const seesAll = useMay('unrestricted');
  const [text, setText] = useParam('labels');
  const [settled] = useDebouncedValue(text, 250);
  const { matchers, words } = parseFilter(settled);
  const isValid = words.length === 0 && matchers.every(({ isEqual, isRegex }) => isEqual && !isRegex);
  const labels =
    isValid && matchers.length > 0
      ? JSON.stringify(Object.fromEntries(matchers.map(({ name, value }) => [name, value])))
      : undefined;
  const query = useAlertmanager<Route>('routes', { labels }, { keepPrevious: true, refreshMs: 30_000 });
  const receivers = query.data?.data.matchedReceivers ?? [];
  return (
    <>
      <TextInput
        type="search"
        label="Test an alert's labels"
        placeholder={'severity="critical", team="database"'}
        spellCheck={false}
        value={text}
        onChange={(event) => setText(event.target.value)}
        error={!isValid && 'Write each label as name="value"'}
      />
      {receivers.length > 0 && <Notice tone="good" title={`Routed to ${receivers.join(', ')}`} />}
      {labels && !seesAll && query.data && !query.isPlaceholderData && receivers.length === 0 && (
        <Notice tone="warn" title="These labels are outside your selectors" />
      )}
      <Loaded query={query} what="the routing tree">
        {(root) => (
          <Card padded>
            <RouteTree routes={[root]} />
          </Card>
        )}
      </Loaded>
      {!seesAll && <p className="muted">Below the main route, you see only your team's routes.</p>}
    </>
  );
}

function settings(route: Route): string {
  const listed = (prefix: string, names: string[]) =>
    names.length > 0 ? [`${prefix} ${names.join(', ')}`] : [];
  return [
    ...listed('group by', route.groupBy),
    `wait ${route.groupWait}`,
    `interval ${route.groupInterval}`,
    `repeat ${route.repeatInterval}`,
    ...listed('muted during', route.muteTimeIntervals),
    ...listed('active only during', route.activeTimeIntervals),
  ].join(' · ');
}

function RouteTree({ routes }: { routes: Route[] }) {
  return (
    <ul className="tree">
      {routes.map((route, position) => (
        <li key={position}>
          <div className="box" data-tone={route.matched ? 'good' : undefined}>
            <div className="toolbar">
              {route.matchers.some((text) => text !== '{}') ? <Chips texts={route.matchers} /> : 'Any alert'}
              <ArrowRight className="muted" />
              <b>{route.receiver}</b>
              {route.continue && <Status tone="info">continues</Status>}
              {route.matched && <Status tone="good">match</Status>}
            </div>
            <p className="muted">{settings(route)}</p>
          </div>
          {route.routes.length > 0 && <RouteTree routes={route.routes} />}
        </li>
      ))}
    </ul>
  );
}
