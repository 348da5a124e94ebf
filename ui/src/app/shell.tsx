import './shell.css';
import { Burger, useComputedColorScheme, useMantineColorScheme } from '@mantine/core';
import { useDocumentTitle, useHotkeys } from '@mantine/hooks';
import { Moon, Sun } from 'lucide-react';
import { Suspense, useState } from 'react';
import { Link, useLocation } from 'wouter';
import { isAlertmanagerOnly } from '../api/client.ts';
import { useApi, useCluster } from '../api/hooks.ts';
import { allows, useSession } from '../api/session.ts';
import { IconButton } from '../components/controls.tsx';
import { Empty, ErrorBoundary, Loading, Notice, Status } from '../components/feedback.tsx';
import { formatDuration } from '../lib/time.ts';
import { updateUrl, useUrlParams } from '../lib/url_state.ts';
import { toneOf } from '../pages/cluster/health.ts';
import { OtherNodes } from '../pages/cluster/other_nodes.tsx';
import { FirstSteps } from './first_steps.tsx';
import { CurrentUser } from './login.tsx';
import logo from './logo.svg';
import { useMenu } from './menu.ts';
import { routeOf } from './routes.ts';

export function Shell() {
  const [path] = useLocation();
  const route = routeOf(path);
  useDocumentTitle(`${route?.title ?? 'Not found'} · Torchring`);
  const isAllowed = allows(useSession(), route?.needs);
  const isKiosk = /^(|1|true|tv)$/.test(useUrlParams().get('kiosk') ?? 'off');
  const menu = useMenu(path);
  const tabs =
    menu.flatMap(({ entries }) => entries).find((pages) => pages.some((page) => page.path === path)) ?? [];
  useHotkeys([
    [
      'Escape',
      () => isKiosk && updateUrl((params) => params.delete('kiosk'), true),
      { preventDefault: false },
    ],
    ['/', () => document.querySelector<HTMLElement>('main :is(.cm-content, [type=search])')?.focus()],
  ]);
  return (
    <>
      <a className="skip-link" href="#content">
        Skip to content
      </a>
      {!isKiosk && <Sidebar path={route?.path ?? path} menu={menu} />}
      <main className="content" id="content" data-kiosk={isKiosk} tabIndex={-1}>
        {!isAlertmanagerOnly && <NodeNotices />}
        <ClockNotice />
        {path === document.documentElement.dataset['home'] && !isKiosk && <FirstSteps />}
        {tabs.length > 1 && !isKiosk && (
          <nav className="page-tabs" aria-label="Related pages">
            {tabs.map((tab) => (
              <Link
                key={tab.path}
                href={tab.path}
                className="page-tab"
                aria-current={tab.path === path ? 'page' : undefined}
              >
                {tab.title}
              </Link>
            ))}
          </nav>
        )}
        <ErrorBoundary key={path}>
          <Suspense fallback={<Loading />}>
            {!isAllowed ? (
              <Empty title="No access to this page">
                It needs {route?.needs === 'admin' ? 'the role admin' : 'access to all series'}.
              </Empty>
            ) : route ? (
              <route.page />
            ) : (
              <Empty title="Page not found">Choose a page from the navigation.</Empty>
            )}
          </Suspense>
        </ErrorBoundary>
      </main>
    </>
  );
}

function NodeNotices() {
  const { data } = useApi<{ text: string; active: boolean }[]>('notifications', {}, { refreshMs: 10_000 });
  const cluster = useCluster();
  return (
    <>
      {cluster.data && cluster.errorUpdatedAt > cluster.dataUpdatedAt && (
        <OtherNodes cluster={cluster.data.data} />
      )}
      {data?.data
        ?.filter(({ active }) => active)
        .map(({ text }) => (
          <Notice key={text} tone="warn" title={text}>
            {text.includes('reload') &&
              cluster.data?.data.problems?.find(({ code }) => code === 'reload_failed')?.message}
          </Notice>
        ))}
    </>
  );
}

const clockSkewMsMax = 60_000;

function ClockNotice() {
  const { data, dataUpdatedAt } = useApi<{ serverTime: string }>(
    'status/runtimeinfo',
    {},
    { refreshMs: 60_000 },
  );
  const skewMs = data ? Math.abs(Date.parse(data.data.serverTime) - dataUpdatedAt) : 0;
  return (
    skewMs > clockSkewMsMax && (
      <Notice
        tone="warn"
        title={`The clocks of this browser and the node differ by ${formatDuration(skewMs, 1)}`}
      >
        Graphs, relative times and new silences use the browser's clock.
      </Notice>
    )
  );
}

function Sidebar({ path, menu }: { path: string; menu: ReturnType<typeof useMenu> }) {
  const [isOpen, setOpen] = useState(false);
  const { toggleColorScheme } = useMantineColorScheme();
  const isDark = useComputedColorScheme() === 'dark';
  const { data, isError } = useCluster();
  const verdict = data?.data.verdict;
  const onNavigate = () => {
    setOpen(false);
    scrollTo(0, 0);
  };
  return (
    <header className="sidebar" data-open={isOpen}>
      <div className="brand">
        <img src={logo} alt="" width={26} height={26} />
        <span style={{ flex: 1 }}>Torchring</span>
        <IconButton
          label={isDark ? 'Use light theme' : 'Use dark theme'}
          icon={isDark ? Sun : Moon}
          onClick={toggleColorScheme}
        />
        <Burger
          hiddenFrom="md"
          size="sm"
          opened={isOpen}
          aria-label="Menu"
          aria-expanded={isOpen}
          onClick={() => setOpen(!isOpen)}
        />
      </div>
      <nav className="navigation">
        {menu.map(({ name, entries }) => (
          <div key={name}>
            <div className="nav-section">{name}</div>
            {entries.map(
              ([page, ...tabs]) =>
                page && (
                  <Link
                    key={page.path}
                    href={page.path}
                    className="nav-link"
                    aria-current={[page, ...tabs].some((one) => one.path === path) ? 'page' : undefined}
                    onClick={onNavigate}
                  >
                    <page.icon />
                    {page.title}
                    {page.path === '/cluster' && verdict && verdict.state !== 'ok' && (
                      <Status tone={toneOf[verdict.state]}>{verdict.problems.length}</Status>
                    )}
                  </Link>
                ),
            )}
          </div>
        ))}
      </nav>
      <CurrentUser />
      {data && (
        <div className="connected-node">
          {isError ? 'Lost connection to' : 'Connected to'} <b>{data.data.self}</b>
        </div>
      )}
    </header>
  );
}
