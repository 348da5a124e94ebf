/** Every HTTP integration twice: with its defaults, and with every field set. */
import { join } from 'node:path';
import { firstIdentity } from '../../../../src/lib/http/testing/identities.ts';

type Integrations = Record<string, readonly object[]>;

/** Gives each named field a template of its own, so that swapped fields show. */
const templated = (names: string): Record<string, string> =>
  Object.fromEntries(
    names.split(' ').map((name) => [name, `${name} {{ .Status }} {{ .CommonLabels.team }}`]),
  );

const proxied = (url: string): object => ({
  proxy_url: url,
  tls_config: { ca_file: 'ca.crt', server_name: 'target.test' },
});
const sigv4 = { region: 'eu-west-1', access_key: 'AKID', secret_key: 'secret' };
const long = '{{ .CommonAnnotations.summary }}';
const fields = [templated('title value'), { ...templated('title value'), short: false }];
const structured = {
  count: '{{ len .Alerts }}',
  empty: '{{ .CommonLabels.none }}',
  nested: { list: ['{{ .Status }}', 1, true] },
  group: '{{ toJson .GroupLabels }}',
};

const withDefaults = (url: string): Integrations => ({
  discord: [{ webhook_url: `${url}/discord` }],
  incidentio: [{ url: `${url}/incidentio`, alert_source_token: 'token' }],
  jira: [{ project: 'OPS', issue_type: 'Bug' }],
  mattermost: [{}],
  msteams: [{ webhook_url: `${url}/msteams` }],
  msteamsv2: [{ webhook_url: `${url}/msteamsv2` }],
  opsgenie: [{}],
  pagerduty: [{ routing_key: 'key' }, { service_key: 'key', http_config: proxied(url) }],
  pushover: [{ token: 'token', user_key: 'user', http_config: proxied(url) }],
  rocketchat: [{}],
  slack: [{}],
  sns: [{ api_url: `${url}/sns`, sigv4, topic_arn: 'arn:aws:sns:eu-west-1:1:alerts' }],
  telegram: [{ chat_id: -1001234567890 }],
  victorops: [{ routing_key: 'route' }],
  webex: [{ room_id: 'room', http_config: { authorization: { credentials: 'token' } } }],
  webhook: [{ url: `${url}/webhook` }, { url: `${url}/redirect` }],
  wechat: [{}],
});

const mattermostAttachment = {
  ...templated(
    'fallback color pretext text author_name author_link author_icon title title_link thumb_url footer footer_icon image_url',
  ),
  fields,
};

const customChats = (url: string, secretFile: string, urlFile: string): Integrations => ({
  discord: [
    {
      webhook_url_file: urlFile,
      title: long,
      content: long,
      username: 'bot',
      avatar_url: 'http://a.test/a.png',
    },
  ],
  mattermost: [
    {
      webhook_url_file: urlFile,
      ...mattermostAttachment,
      ...templated('channel username icon_url icon_emoji type'),
      priority: { priority: 'odd', requested_ack: true },
    },
    {
      text: long,
      attachments: [mattermostAttachment],
      props: templated('card'),
      priority: { priority: 'Urgent', requested_ack: true, persistent_notifications: true },
    },
  ],
  msteams: [{ webhook_url_file: urlFile, ...templated('title summary text') }],
  msteamsv2: [
    {
      webhook_url_file: urlFile,
      title: '{{ template "custom.tmpl" . }}',
      text: '{{ template "times" index .Alerts 0 }}',
    },
  ],
  rocketchat: [
    {
      token_file: secretFile,
      ...templated('channel color title_link text emoji icon_url image_url thumb_url'),
      title: long,
      fields,
      actions: [templated('text url msg')],
    },
  ],
  slack: [
    {
      api_url_file: urlFile,
      title: long,
      fields,
      short_fields: true,
      link_names: true,
      mrkdwn_in: ['text'],
      ...templated(
        'channel username color title_link pretext text message_text footer fallback callback_id icon_emoji icon_url image_url thumb_url',
      ),
      actions: [
        templated('type text url style'),
        { ...templated('type text name value'), confirm: templated('text title ok_text dismiss_text') },
      ],
    },
    { app_token_file: secretFile, app_url: `${url}/app/chat.postMessage`, channel: '#app' },
    {
      api_url: 'https://slack.com/api/chat.postMessage',
      update_message: true,
      channel: '#ops',
      http_config: proxied(url),
    },
  ],
  telegram: [
    {
      bot_token_file: secretFile,
      chat_id_file: secretFile,
      message_thread_id: 7,
      disable_notifications: true,
      parse_mode: 'MarkdownV2',
    },
    { chat_id: 1, message: '{{ template "page" . }}' },
    { chat_id: 2, parse_mode: '' },
  ],
  wechat: [
    {
      api_secret_file: secretFile,
      message_type: 'markdown',
      ...templated('message to_user to_party to_tag agent_id'),
    },
  ],
});

const customPagers = (url: string, secretFile: string, urlFile: string): Integrations => ({
  incidentio: [{ url_file: urlFile, alert_source_token_file: secretFile, max_alerts: 2 }],
  jira: [
    {
      ...templated('project issue_type priority'),
      api_type: 'cloud',
      summary: { template: long, enable_update: false },
      labels: ['z', '{{ .Status }}'],
      fields: structured,
      reopen_transition: 'Reopen',
      resolve_transition: 'Close',
      reopen_duration: '1h',
      wont_fix_resolution: "Won't Do",
      http_config: { basic_auth: { username: 'u', password: 'p' } },
    },
  ],
  opsgenie: [
    {
      api_key: 'own',
      message: long,
      ...templated('description source entity note priority'),
      details: templated('team extra'),
      tags: 'a,, b',
      actions: 'x,y',
      update_alerts: true,
      responders: [
        { name: 'a,b', type: 'teams' },
        { ...templated('id username'), type: 'user' },
      ],
    },
  ],
  pagerduty: [
    {
      routing_key_file: secretFile,
      description: long,
      ...templated('client client_url source severity class component group'),
      details: structured,
      images: [templated('src alt href'), templated('alt')],
      links: [templated('href text'), templated('text')],
    },
  ],
  pushover: [
    {
      token_file: secretFile,
      user_key_file: secretFile,
      title: long,
      url: long,
      html: true,
      ttl: '1h',
      retry: '45s',
      ...templated('url_title device sound priority'),
      http_config: proxied(url),
    },
  ],
  sns: [
    {
      api_url: `${url}/sns`,
      sigv4,
      topic_arn: 'arn:aws:sns:eu-west-1:1:alerts.fifo',
      attributes: templated('z a'),
      ...templated('subject message'),
    },
    { api_url: `${url}/sns`, sigv4, phone_number: '+15550100' },
  ],
  victorops: [
    {
      api_key: 'own',
      routing_key: 'a b?{{ .Status }}',
      message_type: 'WARNING',
      ...templated('entity_display_name monitoring_tool'),
      custom_fields: templated('extra'),
    },
  ],
  webhook: [
    { url_file: urlFile, max_alerts: 2 },
    { url: `${url}/{{ .Status }}`, payload: structured },
  ],
});

const templateFile = `file body {{ .Receiver }}
{{ define "__alertmanager" }}Overridden{{ end }}
{{ define "slack.default.color" }} {{ end }}
{{ define "slack.default.text" }}{{ template "pagerduty.default.instances" .Alerts }}{{ end }}
{{ define "times" }}{{ $t := .StartsAt }}
{{ range stringSlice "Asia/Tokyo" "Europe/Berlin" "Asia/Kolkata" "America/Sao_Paulo" "Australia/Sydney" "Europe/Moscow" }}{{ tz . $t }} {{ tz . ($t.Add 15768000e9) }}
{{ end }}{{ ($t.Add 28800e9).Format "15:04" }} {{ $t.Local.Unix }} {{ $t.Truncate 60e9 }} {{ (($t.Add 1600e6).Sub $t).Round 1e9 }}
{{ $t.AddDate 0 1 3 }} {{ $t.In (tz "Asia/Tokyo" $t).Location }} {{ $t.Location }} {{ $t.IsDST }} {{ eq $t.Weekday 0 }} {{ title "oven.bakery.example" }}{{ end }}
{{ define "page" }}{{ $v := .CommonLabels.team }}<!-- hidden {{ $v }} --><title>{{ $v }}</title>1 < 2 {{ $v }} {{ $v | safeHtml }} {{ $v | html }}
<a title='{{ $v }}' id={{ $v }} href="{{ .ExternalURL }}/{{ $v }}?q={{ $v }}&r={{ urlquery $v }}">{{ .CommonLabels.none }}</a>
<a href="{{ "javascript:x" }}" style="color:{{ "red" }};top:{{ $v }}"><img src="{{ safeUrl "tel:1 2" }}" alt="{{ safeHtml $v }}">{{ end }}`;

const globalSection = (url: string): object => ({
  jira_api_url: `${url}/jira/rest/api/2`,
  mattermost_webhook_url: `${url}/mattermost`,
  opsgenie_api_url: `${url}/opsgenie`,
  opsgenie_api_key: 'key',
  pagerduty_url: `${url}/pagerduty`,
  rocketchat_api_url: `${url}/rocketchat`,
  rocketchat_token: 'token',
  rocketchat_token_id: 'id',
  slack_api_url: `${url}/slack`,
  slack_app_url: `${url}/slack-app`,
  telegram_api_url: `${url}/telegram`,
  telegram_bot_token: '1:token',
  victorops_api_url: `${url}/victorops`,
  victorops_api_key: 'key',
  webex_api_url: `${url}/webex`,
  wechat_api_url: `${url}/wechat`,
  wechat_api_secret: 'secret',
  wechat_api_corp_id: 'corp',
});

export const integrationCount: number = [
  withDefaults(''),
  customChats('', '', ''),
  customPagers('', '', ''),
].flatMap((each) => Object.values(each).flat()).length;

export function configurationFiles(url: string, directory: string): Record<string, string> {
  const paths = [url, join(directory, 'secret'), join(directory, 'url')] as const;
  const receiver = (name: string, integrations: Integrations): object => ({
    name,
    ...Object.fromEntries(
      Object.entries(integrations).map(([kind, list]) => [
        `${kind}_configs`,
        list.map((each) => ({ ...each, send_resolved: true })),
      ]),
    ),
  });
  const config = {
    global: globalSection(url),
    templates: ['*.tmpl'],
    route: {
      receiver: 'probe',
      group_by: ['alertname'],
      group_wait: '0s',
      group_interval: '1s',
      routes: [
        { receiver: 'ops.defaults', match_re: { alertname: 'Small|Large' }, continue: true },
        { receiver: 'custom', matchers: ['team=~".+"', 'alertname!=Probe'] },
      ],
    },
    receivers: [
      // The port speaks plain HTTP, so this only succeeds through the proxy.
      receiver('probe', {
        webhook: [{ url: `${url.replace('http', 'https')}/probe`, http_config: proxied(url) }],
      }),
      receiver('ops.defaults', withDefaults(url)),
      receiver('custom', { ...customChats(...paths), ...customPagers(...paths) }),
    ],
  };
  return {
    'alertmanager.yml': JSON.stringify(config),
    'custom.tmpl': templateFile,
    'ca.crt': firstIdentity.cert,
    secret: '12345',
    url: `${url}/from-file\n`,
  };
}
