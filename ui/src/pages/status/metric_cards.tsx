/** What uses a metric, and the configuration that drops it. */
import { Stack } from '@mantine/core';
import { Link } from 'wouter';
import { useApi } from '../../api/hooks.ts';
import { useMay } from '../../api/session.ts';
import type { Matcher } from '../../api/types.ts';
import { Loaded } from '../../components/feedback.tsx';
import { Card, ShowMore } from '../../components/layout.tsx';
import { Yaml } from '../../components/values.tsx';
import { dropRule } from '../../lib/drop_rule.ts';
import { parseFilter } from '../../lib/matchers.ts';
import { pageLink } from '../../lib/url_state.ts';
import { type CatalogEntry, dashboardPath } from '../dashboards/catalog.ts';

interface RuleName {
  name: string;
  type: 'alerting' | 'recording';
  group: string;
  file: string;
}

interface Uses {
  rules: RuleName[];
  recordedBy: RuleName[];
  dashboards: CatalogEntry[];
}

const isEquality = ({ isEqual, isRegex }: Matcher) => isEqual && !isRegex;

/** Metric relabeling does not see the series that a scrape or an alert adds about itself. */
const generated =
  /^(up|ALERTS(_FOR_STATE)?|scrape_(duration_seconds|samples_scraped|samples_post_metric_relabeling|series_added|timeout_seconds|sample_limit|body_size_bytes))$/;

/** Empty unless the selector names one metric. */
export function MetricCards({ selector }: { selector: string }) {
  const { matchers } = parseFilter(selector);
  const metric = matchers.find((one) => one.name === '__name__' && isEquality(one))?.value;
  const query = useApi<Uses>('status/metric_uses', { metric }, { enabled: Boolean(metric) });
  if (!metric) return null;
  return (
    <Loaded query={query} what="the uses of the metric">
      {(uses) => (
        <div className="columns">
          <UsedBy {...uses} />
          <Card title={matchers.length > 1 ? 'Drop these series' : 'Drop this metric'} padded>
            <Stack gap="xs" fz="sm">
              {uses.recordedBy.slice(0, 1).map((rule) => (
                <p key={rule.name}>
                  The rule <RuleLink {...rule} /> records it. Relabeling does not apply to a rule's results:
                  change or delete the rule.
                </p>
              ))}
              {matchers.every(isEquality) ? (
                <DropLines labels={matchers} isGenerated={generated.test(metric)} />
              ) : (
                <p>
                  To get the configuration, use only <code>=</code> in the selector.
                </p>
              )}
            </Stack>
          </Card>
        </div>
      )}
    </Loaded>
  );
}

function DropLines({ labels, isGenerated }: { labels: Matcher[]; isGenerated: boolean }) {
  return (
    <>
      {isGenerated ? (
        <p>Torchring generates this metric, so a scrape job cannot drop it.</p>
      ) : (
        <>
          <p>
            If it is scraped, add to its job in <code>prometheus.yml</code>:
          </p>
          <Yaml text={dropRule('metric_relabel_configs', labels)} />
        </>
      )}
      <p>If it arrives by remote write or OTLP, add to the policy file:</p>
      <Yaml text={dropRule('write_relabel_configs', labels)} />
      <p className="muted">
        Change the file on every node, then run <code>torchring cluster reload</code>. Stored samples stay.
      </p>
    </>
  );
}

function RuleLink({ name, group, file }: RuleName) {
  return (
    <>
      <Link href={pageLink('/rules', { filter: name })}>{name}</Link>{' '}
      <span className="muted">
        in group {group} of {file}
      </span>
    </>
  );
}

function UsedBy({ rules, dashboards }: Uses) {
  const seesAll = useMay('unrestricted');
  return (
    <Card title="Used by" padded>
      <Stack gap="xs" fz="sm" style={{ overflowWrap: 'anywhere' }}>
        <ShowMore items={rules} first={6}>
          {(rule, at) => (
            <p key={at}>
              {rule.type === 'alerting' ? 'Alert' : 'Recording rule'} <RuleLink {...rule} />
            </p>
          )}
        </ShowMore>
        <ShowMore items={dashboards} first={6}>
          {({ uid, title, stored }) => (
            <p key={uid}>
              Dashboard <Link href={dashboardPath(uid)}>{title}</Link>
              {stored?.owner && <span className="muted"> of {stored.owner}</span>}
            </p>
          )}
        </ShowMore>
        {rules.length + dashboards.length === 0 && <p>No rule or dashboard names this metric.</p>}
        <p className="muted">
          Not listed: dashboards that only Grafana has{seesAll ? '' : ', and what you may not see'}.
        </p>
      </Stack>
    </Card>
  );
}
