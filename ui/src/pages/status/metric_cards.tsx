/** What uses a metric, and the configuration that drops it. */
import { Stack } from '@mantine/core';
import { Link } from 'wouter';
import { useApi } from '../../api/hooks.ts';
import { useMay } from '../../api/session.ts';
import type { Matcher } from '../../api/types.ts';
import { Loaded, Status } from '../../components/feedback.tsx';
import { Card, ShowMore } from '../../components/layout.tsx';
import { Yaml } from '../../components/values.tsx';
import { dropRule, isEquality, isPresence } from '../../lib/drop_rule.ts';
import { plural } from '../../lib/format.ts';
import { parseFilter } from '../../lib/matchers.ts';
import { pageLink } from '../../lib/url_state.ts';
import { type CatalogEntry, dashboardPath } from '../dashboards/catalog.ts';

interface RuleName {
  name: string;
  type: 'alerting' | 'recording';
  group: string;
  file: string;
}

/** The field is set only in the response to a request with a label. */
type Use<T> = T & { namesLabel?: boolean };

interface Uses {
  rules: Use<RuleName>[];
  recordedBy: RuleName[];
  dashboards: Use<CatalogEntry>[];
}

/** Metric relabeling does not see the series that a scrape or an alert adds about itself. */
const generated =
  /^(up|ALERTS(_FOR_STATE)?|scrape_(duration_seconds|samples_scraped|samples_post_metric_relabeling|series_added|timeout_seconds|sample_limit|body_size_bytes))$/;

/** Empty unless the selector names one metric. */
export function MetricCards({ selector }: { selector: string }) {
  const { matchers } = parseFilter(selector);
  const metric = matchers.find((one) => one.name === '__name__' && isEquality(one))?.value;
  const label = matchers.findLast(isPresence)?.name;
  const query = useApi<Uses>('status/metric_uses', { metric, label }, { enabled: Boolean(metric) });
  if (!metric) return null;
  return (
    <Loaded query={query} what="the uses of the metric">
      {(uses) => (
        <div className="columns">
          <UsedBy {...uses} label={label} />
          <Card title={matchers.length > 1 ? 'Drop these series' : 'Drop this metric'} padded>
            <Stack gap="xs" fz="sm">
              {uses.recordedBy.slice(0, 1).map((rule) => (
                <p key={rule.name}>
                  The rule <RuleLink {...rule} /> records it. Relabeling does not apply to a rule's results:
                  change or delete the rule.
                </p>
              ))}
              {matchers.every((one) => isEquality(one) || isPresence(one)) ? (
                <DropLines labels={matchers} isGenerated={generated.test(metric)} />
              ) : (
                <p>
                  To get the configuration, use only <code>=</code> and <code>!=""</code> in the selector.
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

const namingFirst = <T,>(uses: Use<T>[]) =>
  uses.toSorted((a, b) => Number(b.namesLabel) - Number(a.namesLabel) || 0);

function UsedBy({ rules, dashboards, label }: Uses & { label?: string }) {
  const seesAll = useMay('unrestricted');
  const all = [...rules, ...dashboards];
  const naming = all.filter(({ namesLabel }) => namesLabel).length;
  const mark = <Status tone="warn">names {label}</Status>;
  return (
    <Card title="Used by" padded>
      <Stack gap="xs" fz="sm" style={{ overflowWrap: 'anywhere' }}>
        {all[0]?.namesLabel !== undefined && (
          <p>
            <b>
              {naming === 0
                ? 'No rule or dashboard names'
                : plural(naming, 'rule or dashboard names', 'rules or dashboards name')}{' '}
              the label {label}.
            </b>{' '}
            All of these read the metric, so their sums may include the series that you drop.
          </p>
        )}
        <ShowMore items={namingFirst(rules)} first={6}>
          {(rule, at) => (
            <p key={at}>
              {rule.type === 'alerting' ? 'Alert' : 'Recording rule'} <RuleLink {...rule} />{' '}
              {rule.namesLabel && mark}
            </p>
          )}
        </ShowMore>
        <ShowMore items={namingFirst(dashboards)} first={6}>
          {({ uid, title, stored, namesLabel }) => (
            <p key={uid}>
              Dashboard <Link href={dashboardPath(uid)}>{title}</Link>
              {stored?.owner && <span className="muted"> of {stored.owner}</span>} {namesLabel && mark}
            </p>
          )}
        </ShowMore>
        {all.length === 0 && <p>No rule or dashboard names this metric.</p>}
        <p className="muted">
          Not listed: dashboards that only Grafana has{seesAll ? '' : ', and what you may not see'}.
        </p>
      </Stack>
    </Card>
  );
}
