/**
 * The fields of alertmanager.yml that a team may set. Any other is refused, so that a field added later cannot expose
 * a node's files, proxy or credentials.
 */

/** A list has the shape of its items. Below `data`, any key is allowed. `*` stands for any key. */
export type Shape = 'value' | 'switch' | 'secret' | 'data' | Fields;
type Fields = { [field: string]: Shape };

const all = (shape: Shape, names: string): Fields =>
  Object.fromEntries(names.split(' ').map((name) => [name, shape]));
const values = (names: string): Fields => all('value', names);

const tls: Fields = {
  ...values('ca cert server_name min_version max_version'),
  key: 'secret',
  insecure_skip_verify: 'switch',
};

const http: Fields = {
  ...all('switch', 'follow_redirects enable_http2'),
  basic_auth: { username: 'value', password: 'secret' },
  authorization: { type: 'value', credentials: 'secret' },
  bearer_token: 'secret',
  http_headers: { '*': all('secret', 'values secrets') },
  tls_config: tls,
};

const overHttp = (secrets: string, others: string, more: Fields = {}): Fields => ({
  ...all('secret', secrets),
  ...values(others),
  ...more,
  send_resolved: 'switch',
  http_config: http,
});

const receiver: Fields = {
  name: 'value',
  webhook_configs: overHttp('url', 'max_alerts timeout', { payload: 'data' }),
  slack_configs: overHttp(
    'api_url app_token',
    'channel username color title title_link pretext text message_text footer fallback timeout',
    {
      ...values('callback_id icon_emoji icon_url image_url thumb_url mrkdwn_in'),
      ...all('switch', 'short_fields link_names update_message'),
      fields: { ...values('title value'), short: 'switch' },
      actions: {
        ...values('type text url style name value'),
        confirm: values('text title ok_text dismiss_text'),
      },
    },
  ),
  email_configs: {
    ...values('to from hello smarthost auth_username auth_identity html text'),
    ...all('secret', 'auth_password auth_secret'),
    ...all('switch', 'send_resolved require_tls force_implicit_tls'),
    headers: 'data',
    threading: { enabled: 'switch', thread_by_date: 'value' },
    tls_config: tls,
  },
  pagerduty_configs: overHttp(
    'routing_key service_key',
    'url client client_url description source severity class component group timeout',
    {
      details: 'data',
      images: values('src alt href'),
      links: values('href text'),
    },
  ),
  opsgenie_configs: overHttp(
    'api_key',
    'api_url message description source entity actions tags note priority',
    {
      details: 'data',
      responders: values('id name username type'),
      update_alerts: 'switch',
    },
  ),
  msteamsv2_configs: overHttp('webhook_url', 'title text'),
  discord_configs: overHttp('webhook_url', 'content title message username avatar_url'),
  telegram_configs: overHttp('bot_token', 'api_url chat_id message_thread_id message parse_mode', {
    disable_notifications: 'switch',
  }),
};

const route: Fields = {
  ...values('receiver matchers group_by group_wait group_interval repeat_interval'),
  ...values('mute_time_intervals active_time_intervals'),
  ...all('data', 'match match_re'),
  continue: 'switch',
};
route['routes'] = route;

const intervals: Fields = {
  name: 'value',
  time_intervals: {
    ...values('weekdays days_of_month months years location'),
    times: values('start_time end_time'),
  },
};

export const allowedFields: Shape = {
  global: {
    ...values('resolve_timeout smtp_from smtp_hello smtp_smarthost smtp_auth_username smtp_auth_identity'),
    ...values('pagerduty_url opsgenie_api_url telegram_api_url'),
    ...all('secret', 'smtp_auth_password smtp_auth_secret slack_api_url opsgenie_api_key'),
    // Grafana saves these defaults with every configuration. A team has no integration that uses them.
    ...values('wechat_api_url victorops_api_url webex_api_url rocketchat_api_url'),
    smtp_require_tls: 'switch',
    smtp_tls_config: tls,
    http_config: http,
  },
  route,
  receivers: receiver,
  inhibit_rules: {
    ...values('name source_matchers target_matchers equal'),
    ...all('data', 'source_match source_match_re target_match target_match_re'),
  },
  time_intervals: intervals,
  mute_time_intervals: intervals,
  // Never read as paths: all of the team's template files apply.
  templates: 'value',
};
