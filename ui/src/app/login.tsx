import { Button, Stack, TextInput } from '@mantine/core';
import { useDocumentTitle } from '@mantine/hooks';
import { useMutation, useQuery } from '@tanstack/react-query';
import { type ReactNode, useEffect, useState } from 'react';
import {
  basePath,
  baseUrl,
  type Envelope,
  encodeParams,
  request,
  requestWithHeaders,
  unauthorizedEvent,
  warningOf,
} from '../api/client.ts';
import { openSession, type Session, SessionContext, useSession } from '../api/session.ts';
import { Loading, Notice } from '../components/feedback.tsx';
import { useParam } from '../lib/url_state.ts';
import logo from './logo.svg';

/** Shows the login form instead of its children while the user may read nothing. */
export function LoginGate({ children }: { children: ReactNode }) {
  const [wantsLogin] = useParam('login');
  const { data, isFetched, refetch } = useQuery({
    queryKey: ['session'],
    queryFn: ({ signal }) => request<Envelope<Session>>('api/v1/access/session', { signal }),
  });
  useEffect(() => {
    const check = () => void refetch({ cancelRefetch: false });
    addEventListener(unauthorizedEvent, check);
    return () => removeEventListener(unauthorizedEvent, check);
  }, [refetch]);
  if (!isFetched) return <Loading />;
  // Without a response the pages report their own errors, and the server still enforces access.
  const session = data?.data ?? openSession;
  const needsLogin = !session.roles.includes('viewer') || (session.enabled && !session.user && wantsLogin);
  return <SessionContext value={session}>{needsLogin ? <LoginPage /> : children}</SessionContext>;
}

function LoginPage() {
  useDocumentTitle('Log in · Torchring');
  const { hasOidc, hasPasswords, user: known } = useSession();
  const [user, setUser] = useState('');
  const [secret, setSecret] = useState('');
  const login = useMutation({
    mutationFn: () =>
      request('api/v1/access/login', {
        method: 'POST',
        body: encodeParams({ user, secret: user ? secret : secret.trim() }),
      }),
    onSuccess: () => location.reload(),
  });
  const page = location.pathname.slice(basePath.length + 1) + location.search;
  return (
    <main className="login">
      <form
        onSubmit={(event) => {
          event.preventDefault();
          login.mutate();
        }}
      >
        <Stack>
          <h1>
            <img src={logo} alt="" width={28} height={28} /> Log in to Torchring
          </h1>
          {known && <Notice tone="warn" title={`${known} lacks the role viewer`} />}
          {hasOidc && (
            <>
              <Button
                component="a"
                variant="filled"
                href={`${baseUrl}/api/v1/access/oidc/login?${encodeParams({ page })}`}
              >
                Log in with single sign-on
              </Button>
              <p className="muted">or</p>
            </>
          )}
          {hasPasswords && (
            <TextInput
              label="User"
              autoComplete="username"
              value={user}
              onChange={(event) => setUser(event.target.value)}
            />
          )}
          <TextInput
            label={hasPasswords ? 'Password or token' : 'Token'}
            type="password"
            autoComplete="current-password"
            required
            withAsterisk={false}
            value={secret}
            onChange={(event) => setSecret(event.target.value)}
          />
          {login.error && (
            <Notice tone="bad" title="The login failed">
              {login.error.message}
            </Notice>
          )}
          <Button type="submit" variant={hasOidc ? 'default' : 'filled'} loading={login.isPending}>
            Log in
          </Button>
        </Stack>
      </form>
    </main>
  );
}

export function CurrentUser() {
  const { enabled, user, credential, roles, restrictions } = useSession();
  const [, showLogin] = useParam('login');
  const logout = useMutation({
    mutationFn: () => requestWithHeaders('api/v1/access/logout', { method: 'POST' }),
    onSuccess: ({ headers }) => {
      const warning = warningOf(headers);
      // The page is about to be replaced, and a notice with it.
      if (warning !== undefined) alert(`This browser is logged out, but ${warning}.`);
      location.reload();
    },
  });
  if (!enabled) return null;
  const role = (['admin', 'editor', 'responder', 'viewer'] as const).find((one) => roles.includes(one));
  return (
    <div className="connected-node current-user">
      <p>
        <b>{user ?? 'Anonymous'}</b> · {role}
      </p>
      {restrictions.map((text) => (
        <p key={text}>Sees {text}</p>
      ))}
      {logout.error && <p>{logout.error.message}</p>}
      {credential === 'cookie' && (
        <Button size="compact-sm" loading={logout.isPending} onClick={() => logout.mutate()}>
          Log out
        </Button>
      )}
      {!user && (
        <Button size="compact-sm" onClick={() => showLogin('1')}>
          Log in
        </Button>
      )}
    </div>
  );
}
