import { Button, CopyButton } from '@mantine/core';
import { isAlertmanagerOnly } from '../../api/client.ts';
import { useAlertmanager, useApi, useFlags } from '../../api/hooks.ts';
import { FilterInput } from '../../components/controls.tsx';
import { Loaded, NoMatches, Status } from '../../components/feedback.tsx';
import { Card, Facts, PageHeader } from '../../components/layout.tsx';
import { RelativeTime, Yaml } from '../../components/values.tsx';
import { containsPhrase } from '../../lib/matchers.ts';
import { useParam } from '../../lib/url_state.ts';
import { AlertmanagerRequired } from '../alerts/alertmanager_required.tsx';

interface RuntimeInfo {
  hostname: string;
  startTime: string;
  serverTime: string;
  CWD: string;
  lastConfigTime: string;
  reloadConfigSuccess: boolean;
  storageRetention: string;
}

export function StatusPage() {
  const runtime = useApi<RuntimeInfo>('status/runtimeinfo', {}, { refreshMs: 10_000 });
  const build = useApi<{ version: string; revision: string; goVersion: string }>('status/buildinfo');
  return (
    <>
      <PageHeader title="Status" description="The node that serves this page." />
      <div className="columns">
        <Loaded query={runtime} what="runtime information">
          {(info) => (
            <Card title="Runtime" padded>
              <Facts
                values={{
                  Host: info.hostname,
                  Started: <RelativeTime time={info.startTime} />,
                  'Server time': info.serverTime,
                  'Working directory': info.CWD,
                  Retention: info.storageRetention,
                  'Configuration loaded': <RelativeTime time={info.lastConfigTime} />,
                  'Last reload': info.reloadConfigSuccess ? (
                    <Status tone="good">succeeded</Status>
                  ) : (
                    <Status tone="bad">failed</Status>
                  ),
                }}
              />
            </Card>
          )}
        </Loaded>
        <Loaded query={build} what="build information">
          {(info) => (
            <Card title="Build" padded>
              <Facts
                values={{
                  Release: info.revision,
                  'Prometheus API': info.version,
                  Runtime: info.goVersion,
                  'Own metrics': <a href="metrics">/metrics</a>,
                }}
              />
            </Card>
          )}
        </Loaded>
      </div>
    </>
  );
}

export function FlagsPage() {
  const query = useFlags();
  const [filter, setFilter] = useParam('filter');
  const flags = Object.entries(query.data?.data ?? {}).filter(([name, value]) =>
    containsPhrase(`--${name}=${value}`, filter),
  );
  return (
    <>
      <PageHeader title="Flags" description="Command-line flags of this node, including defaults." />
      <div>
        <FilterInput label="Filter flags" value={filter} onChange={setFilter} />
      </div>
      <Loaded query={query} what="flags">
        {() => (
          <Card>
            {flags.length === 0 && <NoMatches />}
            {flags.map(([name, value]) => (
              <div key={name} className="list-row" style={{ paddingBlock: 7, rowGap: 0 }}>
                <code className="muted" style={{ flex: '0 1 420px' }}>
                  --{name}
                </code>
                <code style={{ flex: '1 1 200px' }}>{value || '""'}</code>
              </div>
            ))}
          </Card>
        )}
      </Loaded>
    </>
  );
}

function ConfigCard({ title, yaml }: { title: string; yaml: string }) {
  // Browsers offer the clipboard only over HTTPS and on localhost.
  const copyButton = isSecureContext && (
    <CopyButton value={yaml}>
      {({ copied, copy }) => (
        <Button size="compact-sm" onClick={copy}>
          {copied ? 'Copied' : 'Copy'}
        </Button>
      )}
    </CopyButton>
  );
  return (
    <Card title={title} aside={copyButton} padded>
      <Yaml text={yaml.trim() ? yaml : '# The file is empty.'} />
    </Card>
  );
}

export function ConfigPage() {
  const query = useApi<{ yaml: string }>('status/config');
  const file = useFlags().data?.data['config.file'];
  return (
    <>
      <PageHeader
        title="Configuration"
        description="The configuration that this node has loaded. Secrets are hidden."
      />
      <Loaded query={query} what="the configuration">
        {({ yaml }) => <ConfigCard title={file ?? 'Configuration file'} yaml={yaml} />}
      </Loaded>
    </>
  );
}

export function AlertmanagersPage() {
  return (
    <>
      <PageHeader
        title="Alertmanagers"
        description="Where alerts are sent, and how the built-in Alertmanager is configured."
      />
      {!isAlertmanagerOnly && <Endpoints />}
      <AlertmanagerRequired>
        <BuiltInAlertmanager />
      </AlertmanagerRequired>
    </>
  );
}

function Endpoints() {
  const query = useApi<Record<'activeAlertmanagers' | 'droppedAlertmanagers', { url: string }[]>>(
    'alertmanagers',
    {},
    { refreshMs: 10_000 },
  );
  return (
    <Loaded query={query} what="Alertmanagers">
      {({ activeAlertmanagers: active, droppedAlertmanagers: dropped }) => (
        <Card title="Endpoints">
          {active.length === 0 && <p className="list-row muted">No Alertmanager is active.</p>}
          {active.map(({ url }) => (
            <div key={url} className="list-row">
              <Status tone="good">active</Status>
              <code>{url}</code>
            </div>
          ))}
          {dropped.map(({ url }) => (
            <div key={url} className="list-row">
              <Status tone="neutral">dropped</Status>
              <code>{url}</code>
            </div>
          ))}
        </Card>
      )}
    </Loaded>
  );
}

function BuiltInAlertmanager() {
  const query = useAlertmanager<{ config: { original: string } }>('status', {}, { refreshMs: 30_000 });
  return (
    <Loaded query={query} what="the Alertmanager's status">
      {({ config }) => <ConfigCard title="Built-in Alertmanager" yaml={config.original} />}
    </Loaded>
  );
}
