import { Drawer, Stack } from '@mantine/core';
import { useApi } from '../../api/hooks.ts';
import { useMay } from '../../api/session.ts';
import type { DiscoveredTarget, Labels } from '../../api/types.ts';
import { Empty, Loaded, Notice, Status } from '../../components/feedback.tsx';
import { Card, Facts } from '../../components/layout.tsx';
import { Chips, LabelChips, Yaml } from '../../components/values.tsx';
import { equals, formatMatcher, labelValue } from '../../lib/matchers.ts';
import { useParam } from '../../lib/url_state.ts';

interface Step {
  rule: {
    action: string;
    source_labels?: string[];
    separator: string;
    regex: string;
    modulus?: number;
    target_label?: string;
    replacement: string;
  };
  output: Labels;
  keep: boolean;
}

/** Short enough for a URL. The hash separates targets that share an address. */
function targetId({ scrapePool, discoveredLabels }: DiscoveredTarget): string {
  let hash = 0;
  for (const char of scrapePool + JSON.stringify(discoveredLabels))
    hash = (hash * 31 + char.charCodeAt(0)) >>> 0;
  return `${discoveredLabels['__address__'] ?? ''}-${hash.toString(36)}`;
}

export function RelabelingButton({ target }: { target: DiscoveredTarget }) {
  const [, open] = useParam('target');
  // Relabeling rules are part of the configuration.
  if (!useMay('unrestricted')) return null;
  return (
    <button type="button" className="link" onClick={() => open(targetId(target))}>
      {target.labels ? 'Relabeling' : target.error ? 'Why invalid?' : 'Why dropped?'}
    </button>
  );
}

export function RelabelingDrawer({ targets }: { targets?: DiscoveredTarget[] }) {
  const [id, open] = useParam('target');
  const target = targets?.find(
    (candidate) =>
      id.startsWith(candidate.discoveredLabels['__address__'] ?? '') && targetId(candidate) === id,
  );
  return (
    <Drawer
      opened={id !== '' && targets !== undefined}
      onClose={() => open('')}
      title={`Relabeling of ${target?.discoveredLabels['__address__'] ?? 'a target'}`}
    >
      {target ? (
        <Relabeling target={target} />
      ) : (
        id && <Empty title="Target not found">It is no longer discovered, or its labels have changed.</Empty>
      )}
    </Drawer>
  );
}

function Relabeling({
  target: { scrapePool, discoveredLabels, labels, error },
}: {
  target: DiscoveredTarget;
}) {
  const query = useApi<{ steps: Step[] }>('targets/relabel_steps', {
    scrapePool,
    labels: JSON.stringify(discoveredLabels),
  });
  const config = useApi<{ yaml: string }>('scrape_pools/config', { scrapePool });
  const steps = query.data?.data.steps ?? [];
  const inputOf = (index: number) => steps[index - 1]?.output ?? discoveredLabels;
  const dropIndex = steps.findIndex(({ keep }) => !keep);
  const dropping = steps[dropIndex];
  return (
    <Stack gap="sm">
      {error && (
        <Notice tone="bad" title="Invalid after relabeling">
          {error}
        </Notice>
      )}
      {dropping && (
        <Notice tone="warn" title={`Dropped by rule ${dropIndex + 1} of ${steps.length}`}>
          {dropReason(dropping, inputOf(dropIndex))}
        </Notice>
      )}
      <Card title="Discovered labels" padded>
        <LabelChips labels={discoveredLabels} />
      </Card>
      <Loaded query={query} what="the relabeling steps">
        {() =>
          steps.length === 0 ? (
            <Notice tone="neutral" title="This scrape pool has no relabel_configs" />
          ) : (
            steps
              .slice(0, dropping && dropIndex + 1)
              .map((step, index) => (
                <StepCard key={index} number={index + 1} step={step} input={inputOf(index)} />
              ))
          )
        }
      </Loaded>
      {labels && (
        <Card title="Target labels" padded>
          <LabelChips labels={labels} />
        </Card>
      )}
      <Loaded query={config} what="the scrape configuration">
        {({ yaml }) => (
          <Card title="Scrape configuration" padded>
            <Yaml text={yaml} />
          </Card>
        )}
      </Loaded>
    </Stack>
  );
}

const sourceValue = ({ rule }: Step, input: Labels) =>
  `"${(rule.source_labels ?? []).map((name) => labelValue(input, name)).join(rule.separator)}"`;

function dropReason(step: Step, input: Labels): string {
  const { action, regex, source_labels: sources = [], target_label: other = '' } = step.rule;
  const compared = formatMatcher(equals(other, labelValue(input, other)));
  const reasons: Record<string, string> = {
    keep: `does not match the regex ${regex}`,
    drop: `matches the regex ${regex}`,
    keepequal: `differs from ${compared}`,
    dropequal: `equals ${compared}`,
  };
  return `The value of ${sources.join(', ') || 'source_labels'} is ${sourceValue(step, input)}, which ${reasons[action]}`;
}

const missingFrom = (other: Labels, labels: Labels) =>
  Object.entries(labels)
    .filter(([name, value]) => other[name] !== value)
    .map(([name, value]) => formatMatcher(equals(name, value)));

function StepCard({ number, step, input }: { number: number; step: Step; input: Labels }) {
  const { rule, keep, output } = step;
  const changes = keep
    ? [
        ...missingFrom(output, input).map((label) => `- ${label}`),
        ...missingFrom(input, output).map((label) => `+ ${label}`),
      ]
    : [];
  return (
    <div className="box" data-tone={keep ? undefined : 'warn'}>
      <div className="toolbar">
        <b style={{ flex: 1 }}>
          {number}. {rule.action}
        </b>
        {keep ? (
          changes.length === 0 && <span className="muted">no change</span>
        ) : (
          <Status tone="warn">dropped</Status>
        )}
      </div>
      <Facts
        values={{
          source_labels: rule.source_labels && (
            <>
              <Chips texts={rule.source_labels} /> <code>{sourceValue(step, input)}</code>
            </>
          ),
          regex: rule.regex !== '(.*)' && <code>{rule.regex || '""'}</code>,
          modulus: rule.modulus,
          target_label: rule.target_label && <code>{rule.target_label}</code>,
          replacement: rule.replacement !== '$1' && <code>{rule.replacement || '""'}</code>,
        }}
      />
      {changes.map((line) => (
        <code key={line} className="toned" data-tone={line.startsWith('+') ? 'good' : 'bad'}>
          {line}
        </code>
      ))}
    </div>
  );
}
