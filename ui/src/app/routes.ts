import {
  Activity,
  Bell,
  BellOff,
  ChartBar,
  ChartLine,
  Compass,
  Crosshair,
  FileCode,
  Flag,
  Gauge,
  GitFork,
  Inbox,
  Info,
  LayoutDashboard,
  ListChecks,
  type LucideIcon,
  Megaphone,
  Radar,
  ScrollText,
  Send,
  Server,
  Split,
  Target,
} from 'lucide-react';
import { type ComponentType, lazy } from 'react';
import { isAlertmanagerOnly } from '../api/client.ts';
import type { Need } from '../api/session.ts';
import { AlertsPage } from '../pages/alerts/alerts_page.tsx';
import { NotificationsPage } from '../pages/alerts/notifications_page.tsx';
import { RoutingPage } from '../pages/alerts/routing_page.tsx';
import { RulesPage } from '../pages/alerts/rules_page.tsx';
import { SilencesPage } from '../pages/alerts/silences_page.tsx';
import { ClusterPage } from '../pages/cluster/cluster_page.tsx';
import { AuditPage } from '../pages/status/audit_page.tsx';
import { CardinalityPage } from '../pages/status/cardinality_page.tsx';
import { QueryActivityPage } from '../pages/status/query_activity_page.tsx';
import { AlertmanagersPage, ConfigPage, FlagsPage, StatusPage } from '../pages/status/status_pages.tsx';
import { UsagePage } from '../pages/status/usage_page.tsx';
import { DiscoveryPage } from '../pages/targets/discovery_page.tsx';
import { PushGroupsPage } from '../pages/targets/push_groups_page.tsx';
import { SendersPage } from '../pages/targets/senders_page.tsx';
import { TargetsPage } from '../pages/targets/targets_page.tsx';

export interface PageRoute {
  /** A single segment, so that relative URLs resolve alike on every page. Also listed in src/server/web/ui_routes.ts. */
  path: string;
  title: string;
  icon: LucideIcon;
  page: ComponentType;
  /** The page works with the Alertmanager API alone. */
  alertmanager?: boolean;
  /** What the user needs beyond the role viewer. */
  needs?: Need;
}

// Loaded lazily, because the editor and the graph are half of the UI's code.
const QueryPage = lazy(() => import('../pages/query/query_page.tsx'));
const ExplorePage = lazy(() => import('../pages/explore/explore_page.tsx'));
const DashboardListPage = lazy(() => import('../pages/dashboards/list_page.tsx'));
const DashboardPage = lazy(() => import('../pages/dashboards/dashboard_page.tsx'));
const AlertEditorPage = lazy(() => import('../pages/alert_editor/editor_page.tsx'));
const AlertPage = lazy(() => import('../pages/alert/alert_page.tsx'));
const SlosPage = lazy(() => import('../pages/slos/slos_page.tsx'));
const RunbookPage = lazy(() => import('../pages/alerts/runbook_page.tsx'));

const dashboards = {
  path: '/dashboards',
  title: 'Dashboards',
  icon: LayoutDashboard,
  page: DashboardListPage,
};

/** Each list is one entry of the navigation, named after its first page. Its pages are tabs. */
const routes: Record<string, PageRoute[][]> = {
  Metrics: [
    [dashboards],
    [{ path: '/explore', title: 'Explore', icon: Compass, page: ExplorePage }],
    [{ path: '/query', title: 'Query', icon: ChartLine, page: QueryPage }],
  ],
  Alerting: [
    [
      { path: '/alerts', title: 'Alerts', icon: Bell, page: AlertsPage, alertmanager: true },
      {
        path: '/notifications',
        title: 'Notifications',
        icon: Send,
        page: NotificationsPage,
        alertmanager: true,
      },
    ],
    [{ path: '/silences', title: 'Silences', icon: BellOff, page: SilencesPage, alertmanager: true }],
    [{ path: '/slos', title: 'SLOs', icon: Target, page: SlosPage }],
    [{ path: '/rules', title: 'Rules', icon: ListChecks, page: RulesPage }],
    [{ path: '/routing', title: 'Routing', icon: GitFork, page: RoutingPage, alertmanager: true }],
  ],
  System: [
    [
      { path: '/targets', title: 'Targets', icon: Crosshair, page: TargetsPage },
      {
        path: '/service-discovery',
        title: 'Discovery',
        icon: Radar,
        page: DiscoveryPage,
        needs: 'unrestricted',
      },
    ],
    [{ path: '/senders', title: 'Senders', icon: Split, page: SendersPage, needs: 'unrestricted' }],
    [
      {
        path: '/push-groups',
        title: 'Pushgateway',
        icon: Inbox,
        page: PushGroupsPage,
        needs: 'unrestricted',
      },
    ],
    [
      { path: '/usage', title: 'Usage', icon: Gauge, page: UsagePage },
      {
        path: '/query-activity',
        title: 'Query activity',
        icon: Activity,
        page: QueryActivityPage,
        needs: 'unrestricted',
      },
      { path: '/tsdb-status', title: 'Cardinality', icon: ChartBar, page: CardinalityPage },
    ],
    [{ path: '/cluster', title: 'Cluster', icon: Server, page: ClusterPage, needs: 'unrestricted' }],
    [
      { path: '/status', title: 'Status', icon: Info, page: StatusPage, needs: 'unrestricted' },
      { path: '/config', title: 'Configuration', icon: FileCode, page: ConfigPage, needs: 'unrestricted' },
      { path: '/flags', title: 'Flags', icon: Flag, page: FlagsPage, needs: 'unrestricted' },
      {
        path: '/alertmanager-discovery',
        title: 'Alertmanagers',
        icon: Megaphone,
        page: AlertmanagersPage,
        needs: 'unrestricted',
        alertmanager: true,
      },
      {
        path: '/audit',
        title: 'Audit log',
        icon: ScrollText,
        page: AuditPage,
        needs: 'admin',
        alertmanager: true,
      },
    ],
  ],
};

export const sections = Object.entries(routes).map(([name, entries]) => ({
  name,
  entries: entries.map((pages) => pages.filter((page) => page.alertmanager || !isAlertmanagerOnly)),
}));

/** A page without an entry in the navigation has the `path` of the entry that it belongs to. */
export function routeOf(path: string): PageRoute | undefined {
  if (path.startsWith('/d/') && !isAlertmanagerOnly) return { ...dashboards, page: DashboardPage };
  if (path === '/alert-editor' && !isAlertmanagerOnly)
    return { path: '/rules', title: 'Alert editor', icon: Bell, page: AlertEditorPage };
  if (path === '/alert') return { path: '/alerts', title: 'Alert', icon: Bell, page: AlertPage };
  if (path === '/runbook') return { path: '/alerts', title: 'Runbook', icon: Bell, page: RunbookPage };
  return sections.flatMap(({ entries }) => entries.flat()).find((page) => page.path === path);
}
