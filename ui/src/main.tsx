import './app/mantine.css';
import './app/base.css';
import './components/components.css';
import { MantineProvider } from '@mantine/core';
import { QueryClient, QueryClientProvider } from '@tanstack/react-query';
import { createRoot } from 'react-dom/client';
import { Router } from 'wouter';
import { basePath, isAlertmanagerOnly } from './api/client.ts';
import { legacyRedirect } from './app/legacy_links.ts';
import { LoginGate } from './app/login.tsx';
import { Shell } from './app/shell.tsx';
import { cssVariables, theme } from './app/theme.ts';

// A relative URL would break when the page moves between /query and /d/UID.
const icon = document.querySelector<HTMLLinkElement>('link[rel=icon]');
icon?.setAttribute('href', icon.href);

function followLegacyLink() {
  const { pathname, search, hash } = location;
  const target = legacyRedirect(
    pathname.slice(basePath.length),
    search,
    hash,
    isAlertmanagerOnly
      ? '/alerts'
      : (!search.includes('g0.') && document.documentElement.dataset['home']) || '/query',
  );
  if (target !== undefined) history.replaceState(null, '', basePath + target);
}

followLegacyLink();
addEventListener('hashchange', followLegacyLink);

// A browser without internet access reports "offline" but may still reach the node.
const client = new QueryClient({
  defaultOptions: {
    queries: {
      retry: false,
      refetchOnWindowFocus: false,
      networkMode: 'always',
      structuralSharing: false,
      gcTime: 60_000,
    },
    mutations: { networkMode: 'always' },
  },
});

createRoot(document.getElementById('root') as HTMLElement).render(
  <MantineProvider theme={theme} cssVariablesResolver={cssVariables} defaultColorScheme="auto">
    <QueryClientProvider client={client}>
      <Router base={basePath}>
        <LoginGate>
          <Shell />
        </LoginGate>
      </Router>
    </QueryClientProvider>
  </MantineProvider>,
);
