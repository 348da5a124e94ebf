/**
 * Notifications that say how many alerts fire, what they share and what tells them apart, for receivers that the UI or
 * `--notify` creates. The templates are stored beside the receiver and use only Alertmanager's functions, so that every
 * release can send them. The UI imports this file.
 *
 * A template cannot return a value, so the parts that set a variable are pasted into each place that needs them.
 */
export const linkedTemplateFile = 'torchring.tmpl';

const { raw } = String;

const indented = (levels: number, part: string): string => part.replaceAll('\n', `\n${'  '.repeat(levels)}`);

const setTitle = `
{{- $title := toUpper $group.Status }}
{{- if and $group.Alerts.Firing $group.Alerts.Resolved }}
  {{- $title = printf "FIRING:%d, RESOLVED:%d" (len $group.Alerts.Firing) (len $group.Alerts.Resolved) }}
{{- else if gt (len $group.Alerts) 1 }}{{ $title = printf "%s:%d" $title (len $group.Alerts) }}{{ end }}
{{- $title = printf "[%s] %.100s" $title (or $group.CommonLabels.alertname "Several alerts") }}`;

/** A link with all labels opens without a search, so the fingerprint replaces them only if they are long. */
const setPage = `
{{- $page := printf "%s/alert?at=%d" $group.ExternalURL .StartsAt.Unix }}
{{- $query := "" }}
{{- range .Labels.SortedPairs }}{{ $query = print $query "&l." (urlquery .Name) "=" (urlquery .Value) }}{{ end }}
{{- if gt (len $query) 160 }}
  {{- $query = print "&l.alertname=" (urlquery .Labels.alertname) "&id=" .Fingerprint }}
  {{- $name := or (and .Labels.pod "pod") "instance" }}
  {{- with index .Labels $name | urlquery }}{{ if le (len .) 80 }}{{ $query = print $query "&l." $name "=" . }}{{ end }}{{ end }}
{{- end }}
{{- $page = print $page $query }}`;

const setRunbook = (annotations: string): string => `
{{- $runbook := or ${annotations}.runbook_url ${annotations}.runbook }}
{{- if match "^docs/" $runbook }}{{ $runbook = print $group.ExternalURL "/runbook?page=" (urlquery $runbook) }}{{ end }}`;

/** Sets $named to the $labels that $summary does not mention. A hash, such as a container's ID, is the last resort. */
const setNamed = raw`
{{- $named := "" }}{{ $hash := "" }}
{{- range $rank, $names := list $leading ($labels.Remove $leading).Names }}{{ range $name := $names }}{{ with index $labels $name }}
  {{- $pair := printf "%.60s=%.500s" $name . }}
  {{- if gt (len .) 150 }}{{ $pair = reReplaceAll "(?s)^(.{70}).+(.{50})$" "$1…$2" $pair }}{{ end }}
  {{- if and $rank (match "[0-9a-f]{32}" (printf "%.500s" .)) }}{{ $hash = or $hash $pair }}
  {{- else if and (gt (len .) 2) (le (len .) 150) (match (print "(^|[^\\w-])" (reReplaceAll "[[:punct:]]" "." .) "($|[^\\w-])") $summary) }}
  {{- else if or (not $named) (le (len (print $named $pair)) (or (and $rank 180) 280)) }}
    {{- $named = print $named (and $named ", ") $pair }}
  {{- end }}
{{- end }}{{ end }}{{ end }}
{{- $named = or $named $hash }}`;

const shorten = (variable: string): string =>
  `{{- if ne ${variable} (printf "%.300s" ${variable}) }}{{ ${variable} = printf "%.300s…" ${variable} }}{{ end }}`;

const heading = `
  {{- /* What all alerts share. */}}
  {{- $lines := list }}
  {{- $isOne := eq (len $group.Alerts) 1 }}
  {{- $common := or $group.CommonAnnotations.summary $group.CommonAnnotations.description }}
  ${shorten('$common')}
  {{- if not $isOne }}
    {{- $summary := $common }}{{ $labels := $group.CommonLabels.Remove (stringSlice "alertname") }}${indented(2, setNamed)}
    {{- with $common }}{{ $lines = append $lines (dict "text" .) }}{{ end }}
    {{- with $named }}{{ $lines = append $lines (dict "text" (printf "All %d have %s" (len $group.Alerts) .)) }}{{ end }}
  {{- end }}`;

/** Alertmanager's templates have no arithmetic, so lengths of strings count and multiply. */
const majority = `
  {{- /* Up to three labels that four in five alerts share. Of more than 1,000, a sample is counted. */}}
  {{- $all := or $firing $resolved }}{{ $alerts := $all }}{{ $shared := list }}
  {{- if gt (len $all) 1000 }}
    {{- $alerts = list }}{{ $skipped := "" }}{{ $stride := or (and (gt (len $all) 5000) 97) 17 }}
    {{- range $all }}
      {{- $skipped = print $skipped "x" }}
      {{- if eq (len $skipped) $stride }}{{ $alerts = append $alerts . }}{{ $skipped = "" }}{{ end }}
    {{- end }}
  {{- end }}
  {{- /* One of these alerts comes after the exceptions, even if those are sorted first. */}}
  {{- range $at := list 0 4 20 100 200 }}{{ if and (lt $at (len $alerts)) (ge (len $alerts) 5) }}
    {{- range $pair := ((index $alerts $at).Labels.Remove $group.CommonLabels.Names).SortedPairs }}
      {{- $isNew := and (lt (len $shared) 3) (le (len .Value) 63) }}
      {{- range $shared }}{{ if eq . $pair.Name }}{{ $isNew = false }}{{ end }}{{ end }}
      {{- if not $isNew }}{{ continue }}{{ end }}
      {{- $misses := "" }}
      {{- range $alerts }}{{ if ne (index .Labels $pair.Name) $pair.Value }}
        {{- $misses = print $misses "x" }}{{ if gt (len $misses) 200 }}{{ break }}{{ end }}
      {{- end }}{{ end }}
      {{- if and (le (len $misses) 200) (le (len (reReplaceAll "x" "xxxxx" $misses)) (len $alerts)) }}
        {{- $shared = append $shared .Name }}
        {{- $share := or (and (gt (len $all) 1000) "Most") (and $misses (printf "All but %d" (len $misses))) "All" }}
        {{- $lines = append $lines (dict "text" (printf "%s of the %d %s have %s=%s" $share (len $all) $group.Status .Name .Value)) }}
      {{- end }}
    {{- end }}
  {{- end }}{{ end }}`;

const alertLines = `
  {{- /* One line for each alert, with what tells it apart. Resolved alerts come first, since they are reported only once. */}}
  {{- $isCut := false }}${indented(1, setRunbook('$group.CommonAnnotations'))}
  {{- $commonRunbook := $runbook }}
  {{- range $alerts := list $resolved $firing }}{{ range $at, $_ := $alerts }}
    {{- if ge $at (or (and $firing $resolved 5) 10) }}{{ $isCut = true }}{{ break }}{{ end }}
    {{- $summary := or .Annotations.summary .Annotations.description (and $isOne .Labels.alertname) "" }}
    ${shorten('$summary')}
    {{- $labels := .Labels.Remove (stringSlice "alertname") }}
    {{- if not $isOne }}
      {{- $labels = .Labels.Remove $group.CommonLabels.Names }}
      {{- if eq $summary $common }}{{ $summary = "" }}{{ end }}
    {{- end }}${indented(2, setNamed + setPage + setRunbook('.Annotations'))}
    {{- $text := or (and $summary $named (print $summary " (" $named ")")) $summary $named .Labels.alertname }}
    {{- if or $.status (and $firing $resolved) }}{{ $text = print "[" (toUpper .Status) "] " $text }}{{ end }}
    {{- if and (not $isOne) (eq $runbook $commonRunbook) }}{{ $runbook = "" }}{{ end }}
    {{- $lines = append $lines (dict "text" $text "Open alert" $page "Runbook" $runbook) }}
    {{- $description := and $isOne .Annotations.summary .Annotations.description }}
    {{- if $description }}
      ${shorten('$description')}
      {{- $lines = append $lines (dict "text" $description) }}
    {{- end }}
  {{- end }}{{ end }}
  {{- if not $isOne }}
    {{- $filter := "" }}
    {{- range $group.GroupLabels.SortedPairs }}
      {{- $longer := print $filter (and $filter "+") (printf "%s=%q" .Name .Value | urlquery) }}
      {{- if le (len $longer) 160 }}{{ $filter = $longer }}{{ end }}
    {{- end }}
    {{- $lines = append $lines (dict "text" "" "isLast" true "All alerts" (print $group.ExternalURL "/alerts?filter=" $filter) "Runbook" $commonRunbook) }}
  {{- end }}`;

const rendering = raw`
  {{- /* Writes the lines that fit into .bytes, and the last one. */}}
  {{- $message := "" }}
  {{- range $line := $lines }}
    {{- $text := .text }}
    {{- if and .isLast $isCut }}{{ $text = printf "… and more, %d alerts in all." (len $group.Alerts) }}{{ end }}
    {{- $links := "" }}
    {{- range $name := stringSlice "Open alert" "All alerts" "Runbook" }}{{ with $url := and $.link (index $line $name) }}
      {{- if match "^https?://" $url }}
        {{- range stringSlice " " "\n" "\"" "<" ">" "|" "(" ")" }}{{ $url = reReplaceAll (print "[" . "]") (printf "%%%X" .) $url }}{{ end }}
        {{- if $.html }}{{ $url = reReplaceAll "&" "&amp;" $url }}{{ end }}
        {{- if le (len $url) 500 }}{{ $links = print $links (printf $.link $url $name) }}{{ end }}
      {{- else }}{{ $text = printf "%s · %s: %.80s" $text $name $url }}{{ end }}
    {{- end }}{{ end }}
    {{- range $.escapes }}{{ $text = reReplaceAll (index . 0) (index . 1) $text }}{{ end }}
    {{- $text = print $text $links | reReplaceAll "^( · |\n)" "" }}
    {{- if or .isLast (not $message) (le (len (print $message $text)) (or $.bytes 3000)) }}
      {{- $message = print $message (and $message $text (or $.break "\n")) $text }}
    {{- else }}{{ $isCut = true }}{{ end }}
  {{- end }}
  {{- if and .status (not $isOne) }}${indented(2, setTitle)}
    {{- range $.escapes }}{{ $title = reReplaceAll (index . 0) (index . 1) $title }}{{ end }}
    {{- $message = print $title "\n" $message }}
  {{- end }}
  {{- if .json }}{{ toJson $message }}{{ else }}{{ safeHtml $message }}{{ end }}`;

const message = (style: string): string => `{{ template "torchring.message" dict "group" . ${style} }}`;
const entities = '"escapes" (list (list "&" "&amp;") (list "<" "&lt;") (list ">" "&gt;"))';
const angleLink = '"link" " · <%s|%s>"';
const markdownLink = '"link" " · [%[2]s](%[1]s)"';
/**
 * Google Chat and Teams have no escapes, but a zero-width space keeps text from becoming a link or a mention. It follows
 * a bracket only where that would make or define a link, because URLs have brackets too: `match[]=`, `[::1]:9090`.
 */
const brokenMarkup = raw`"escapes" (list (list "<" "<\u200b") (list "][(]" "]\u200b(") (list "]:(\\D|$)" "]\u200b:$1"))`;
/** What Discord takes for a URL. It reads neither markup nor escapes there. */
const discordUrl = raw`<?https?://[^\\s\\v\\pZ\\x{feff}<\\\\]+`;
/** The first pattern passes over URLs, but leaves a backslash after each, which the second removes. */
const discordEscapes = raw`"escapes" (list (list "(${discordUrl})|([][\\\\*_~|<>#\x60])" "$1\\$2") (list "(${discordUrl})\\\\" "$1"))`;
const ofFirstAlert = (body: string): string =>
  `\n  {{- $group := . }}{{ with index (or .Alerts.Firing .Alerts) 0 }}${indented(2, body)}\n  {{- end }}`;

const templates = {
  title: {
    purpose: 'The title of a chat message, and the subject of an e-mail.',
    text: `\n  {{- $group := . }}${indented(1, setTitle)}{{ $title }}`,
  },
  slack: { purpose: 'The text in Slack.', text: message(`${angleLink} ${entities}`) },
  discord: { purpose: 'The text in Discord.', text: message(`${markdownLink} ${discordEscapes}`) },
  teams: {
    purpose: 'The text in Microsoft Teams.',
    text: message(raw`${markdownLink} ${brokenMarkup} "break" "\n\n"`),
  },
  googlechat: {
    purpose: 'The JSON for Google Chat, which refuses unknown fields.',
    text: `{"text": ${message(`${angleLink} ${brokenMarkup} "status" true "json" true`)} }`,
  },
  email: {
    purpose: 'The body of an e-mail.',
    text: `<p>${message(raw`"link" " · <a href=\"%s\">%s</a>" ${entities} "html" true "break" "</p><p>" "bytes" 20000`)}</p>`,
  },
  summary: {
    purpose: "PagerDuty's description.",
    text: `{{ template "torchring.title" . }}: ${message('"break" " · " "bytes" 800')}`,
  },
  webhook: {
    purpose: 'The JSON for any other webhook.',
    text: raw`{"text": ${message(raw`"link" "\n%[2]s: %[1]s" "status" true "json" true`)},
  "url": "{{ template "torchring.page" . }}", "version": "4", "receiver": {{ toJson .Receiver }}, "status": {{ toJson .Status }},
  "alerts": {{ toJson .Alerts }}, "groupLabels": {{ toJson .GroupLabels }}, "commonLabels": {{ toJson .CommonLabels }},
  "commonAnnotations": {{ toJson .CommonAnnotations }}, "externalURL": {{ toJson .ExternalURL }},
  "groupKey": {{ print .Receiver ":" (toJson .GroupLabels) | toJson }}, "truncatedAlerts": 0}`,
  },
  page: { purpose: "The link to the first alert's page.", text: ofFirstAlert(`${setPage}{{ $page }}`) },
  runbook: {
    purpose: "The first alert's runbook, for PagerDuty.",
    text: ofFirstAlert(
      `${setRunbook('.Annotations')}\n{{- if match "^https?://" $runbook }}{{ $runbook }}{{ end }}`,
    ),
  },
  message: {
    purpose: `The text for all services. It takes "group", the notification; "link", a format for a URL and its name; "escapes",
  patterns with replacements; "break", the text between lines; "bytes"; and "status", for a service without a title.`,
    text: `
  {{- $group := .group }}{{ $firing := $group.Alerts.Firing }}{{ $resolved := $group.Alerts.Resolved }}
  {{- $leading := stringSlice "alertname" "namespace" "pod" "container" "instance" }}
${[heading, majority, alertLines, rendering].join('\n')}`,
  },
};

export const linkedTemplates: string = Object.entries(templates)
  .map(
    ([name, { purpose, text }]) =>
      `{{/* ${purpose} */}}\n{{ define "torchring.${name}" }}${text}\n{{- end }}\n`,
  )
  .join('\n');

const use = (name: keyof typeof templates): string => `{{ template "torchring.${name}" . }}`;

type Service = 'webhook' | 'slack' | 'discord' | 'teams' | 'googlechat' | 'email' | 'pagerduty';

export const linkedSettings: Readonly<Record<Service, object>> = {
  webhook: { payload: use('webhook') },
  slack: { title: use('title'), title_link: use('page'), text: use('slack'), fallback: use('title') },
  discord: { title: use('title'), message: use('discord') },
  teams: { title: use('title'), text: use('teams') },
  googlechat: { payload: use('googlechat') },
  email: { headers: { Subject: use('title') }, html: use('email') },
  pagerduty: {
    description: use('summary'),
    client_url: use('page'),
    links: [{ href: use('runbook'), text: 'Runbook' }],
  },
};
