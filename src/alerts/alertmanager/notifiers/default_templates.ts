/**
 * The built-in templates under Alertmanager's names, which users' files call and override. Except for the HTML mail, their
 * output equals Alertmanager's down to the white space.
 */
import { named } from '../config_common.ts';
import { emailHtml } from './default_email.ts';

const subject = named('__subject');
const sender = named('__alertmanager');
const link = named('__alertmanagerURL');
const color = '{{ if .Alerts.Firing }}danger{{ else }}good{{ end }}';

const values = (labels: string): string => `{{ join " " ${labels}.Values }}`;
const annotations = values('.CommonAnnotations');

const pairs = (field: string, indent: string): string =>
  `${field}:\n{{ range .${field}.SortedPairs }}${indent}- {{ .Name }} = {{ .Value }}\n{{ end }}`;

function alertList(indent: string, gap: string): string {
  const parts = [pairs('Labels', indent), pairs('Annotations', indent), 'Source: {{ .GeneratorURL }}\n'];
  return `{{ range . }}${gap}${parts.join(gap)}{{ end }}${gap}`;
}

/** The firing alerts and then the resolved ones, each under a heading. */
function sections(list: string, headingPrefix: string, gap: string): string {
  const section = (state: string): string =>
    `\n{{ with .Alerts.${state} }}${gap}${headingPrefix}Alerts ${state}:\n${named(list)}${gap}{{ end }}`;
  return section('Firing') + section('Resolved') + gap;
}

const compactText = sections('__text_alert_list', '', '');
const spacedText = sections('__text_alert_list', '', '\n');
const markdown = sections('__text_alert_list_markdown', '# ', '\n');

/** Later assignments win: a higher severity over a lower one, and firing alerts over resolved ones. */
const jiraPriority = [
  '{{ $priority := "" }}',
  ...['Resolved', 'Firing'].flatMap((state) =>
    Object.entries({ info: 'Low', warning: 'Medium', critical: 'High' }).map(
      ([severity, priority]) =>
        `{{ range .Alerts.${state} }}{{ if eq .Labels.severity "${severity}" }}{{ $priority = "${priority}" }}{{ end }}{{ end }}`,
    ),
  ),
  '{{ $priority }}',
].join('');

const attachment = (service: string): Record<string, string> => ({
  color,
  username: sender,
  title: subject,
  titlelink: link,
  fallback: `${named(`${service}.default.title`)} | ${named(`${service}.default.titlelink`)}`,
});

/** Each entry defines `<service>.default.<field>`. */
const services: Record<string, Record<string, string>> = {
  discord: { content: '', title: subject, message: spacedText },
  email: { subject, html: emailHtml },
  jira: { summary: subject, description: markdown, priority: jiraPriority },
  mattermost: { ...attachment('mattermost'), text: markdown },
  msteams: { summary: subject, title: subject, text: markdown },
  msteamsv2: { title: subject, text: markdown },
  opsgenie: { message: subject, description: annotations + compactText, source: link },
  pagerduty: { description: subject, client: sender, clientURL: link, instances: named('__text_alert_list') },
  pushover: { title: subject, message: annotations + spacedText, url: link },
  rocketchat: { title: subject, alias: sender, titlelink: link, emoji: '', iconurl: '', text: '' },
  slack: {
    ...attachment('slack'),
    callbackid: '',
    pretext: '',
    iconemoji: '',
    iconurl: '',
    text: '',
    footer: '',
  },
  sns: { subject, message: annotations + spacedText },
  telegram: { message: spacedText },
  victorops: {
    state_message: annotations + compactText,
    entity_display_name: subject,
    monitoring_tool: sender,
  },
  webex: { message: annotations + spacedText },
  wechat: {
    message: `${subject}\n${annotations}${compactText}\nAlertmanagerUrl:\n${link}`,
    to_user: '',
    to_party: '',
    to_tag: '',
    agent_id: '',
  },
};

export const defaultTemplates: Readonly<Record<string, string>> = {
  __alertmanager: 'Alertmanager',
  __alertmanagerURL: '{{ .ExternalURL }}/#/alerts?receiver={{ urlquery .Receiver }}',
  __subject: [
    '[{{ toUpper .Status }}{{ with .Alerts.Firing }}:{{ len . }}{{ end }}]',
    values('.GroupLabels'),
    `{{ with .CommonLabels.Remove .GroupLabels.Names }}(${values('')}){{ end }}`,
  ].join(' '),
  __description: '',
  __text_alert_list: alertList(' ', ''),
  __text_alert_list_markdown: alertList('  ', '\n'),
  ...Object.fromEntries(
    Object.entries(services).flatMap(([service, fields]) =>
      Object.entries(fields).map(([field, text]) => [`${service}.default.${field}`, text]),
    ),
  ),
};
