/**
 * Notifications with each alert's summary, runbook and page, for receivers that the UI or `--notify` creates. The
 * templates are stored beside the receiver and use only Alertmanager's functions, so that every release can send them.
 * The UI imports this file.
 */
export const linkedTemplateFile = 'torchring.tmpl';

const listedMax = 10;

/** Runs `body` with $summary, $runbook and $page, for the firing alerts, or for the resolved ones if none fires. */
const eachAlert = (body: string, count = listedMax): string => `
  {{- $alerts := or .Alerts.Firing .Alerts }}
  {{- range $i, $_ := $alerts }}{{ if lt $i ${count} }}
    {{- $summary := or .Annotations.summary .Annotations.description .Labels.alertname }}
    {{- $runbook := or .Annotations.runbook_url .Annotations.runbook }}
    {{- if match "^docs/" $runbook }}{{ $runbook = print $.ExternalURL "/runbook?page=" (urlquery $runbook) }}{{ end }}
    {{- $page := printf "%s/alert?at=%d" $.ExternalURL .StartsAt.Unix }}
    {{- range .Labels.SortedPairs }}{{ $page = print $page "&l." (urlquery .Name) "=" (urlquery .Value) }}{{ end -}}
    ${body}
  {{- end }}{{ end }}`;

const total = `\n  {{- if gt (len $alerts) ${listedMax} }}{{ len $alerts }} alerts in all{{ end }}`;
const forSlack = (value: string): string =>
  `{{ ${value} | reReplaceAll "&" "&amp;" | reReplaceAll "<" "&lt;" | reReplaceAll ">" "&gt;" }}`;

const templates = {
  title: `
  {{- "[" }}{{ toUpper .Status }}{{ if gt (len .Alerts.Firing) 1 }}:{{ len .Alerts.Firing }}{{ end }}]
  {{- " " }}{{ or .CommonLabels.alertname "Several alerts" }}`,
  summary: eachAlert('{{ template "torchring.title" $ }}: {{ $summary }}', 1),
  page: eachAlert('{{ $page }}', 1),
  runbook: eachAlert('{{ if match "^https?://" $runbook }}{{ $runbook }}{{ end }}', 1),
  slack:
    eachAlert(`${forSlack('$summary')} <{{ $page }}|Open alert>
    {{- $escaped := ${forSlack('$runbook').slice(3)}
    {{- if match "^https?://" $runbook }} · <{{ $escaped }}|Runbook>{{ else if $runbook }} · {{ $escaped }}{{ end }}{{ "\\n" }}`) +
    total,
  email:
    eachAlert(`<p><b>{{ $summary }}</b><br>{{ .Labels.String }}<br><a href="{{ $page }}">Open alert</a>
    {{- if match "^https?://" $runbook }} · <a href="{{ $runbook }}">Runbook</a>{{ else }} {{ $runbook }}{{ end }}</p>`) +
    total,
  webhook: `
  {{- $text := "" }}{{ $url := "" }}${eachAlert(`{{ $url = or $url $page }}{{ $text = print $text "[" (toUpper .Status) "] " $summary "\\n" $page "\\n" }}
    {{- with $runbook }}{{ $text = print $text "Runbook: " . "\\n" }}{{ end }}`)}
  {{- dict "text" $text "url" $url "version" "4" "receiver" .Receiver "status" .Status "alerts" .Alerts
    "groupLabels" .GroupLabels "commonLabels" .CommonLabels "commonAnnotations" .CommonAnnotations
    "externalURL" .ExternalURL "groupKey" (print .Receiver ":" (toJson .GroupLabels)) "truncatedAlerts" 0 | toJson }}`,
};

const purposes: Readonly<Record<string, string>> = {
  title: 'The title in Slack, and the subject of an e-mail.',
  summary:
    "PagerDuty's description. This and each template below first set $summary, $runbook and $page; edit the lines after that.",
  page: "The link to the first alert's page.",
  runbook: "The first alert's runbook, for PagerDuty.",
  slack: 'The text in Slack: one line for each alert.',
  email: 'The body of an e-mail.',
  webhook: 'The JSON for a webhook. To change its "text", edit the two lines that add to $text.',
};

export const linkedTemplates: string = Object.entries(templates)
  .map(([name, text]) => `{{/* ${purposes[name]} */}}\n{{ define "torchring.${name}" }}${text}\n{{- end }}\n`)
  .join('\n');

const use = (name: keyof typeof templates): string => `{{ template "torchring.${name}" . }}`;

export const linkedSettings: Readonly<Record<'webhook' | 'slack' | 'email' | 'pagerduty', object>> = {
  webhook: { payload: use('webhook') },
  slack: { title: use('title'), title_link: use('page'), text: use('slack'), fallback: use('title') },
  email: { headers: { Subject: use('title') }, html: use('email') },
  pagerduty: {
    description: use('summary'),
    client_url: use('page'),
    links: [{ href: use('runbook'), text: 'Runbook' }],
  },
};
