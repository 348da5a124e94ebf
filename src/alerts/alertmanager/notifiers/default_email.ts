/** The default HTML mail. Styles are inline because many mail clients drop style sheets. */

const muted = 'color:#59636e';
const timeLayout = '"2006-01-02 15:04:05 MST"';

const section = (state: string, color: string): string => `{{ with .Alerts.${state} }}
<h2 style="margin:24px 0 8px;font-size:15px;color:${color}">${state} ({{ len . }})</h2>
{{ range . }}<div style="margin:0 0 12px;padding:10px 14px;background:#f6f8fa;border-left:4px solid ${color}">
<div style="font-size:16px;font-weight:600">{{ or .Annotations.summary .Labels.alertname }}</div>
{{ with .Annotations.description }}<p style="margin:6px 0;white-space:pre-wrap">{{ . }}</p>{{ end }}
<table style="margin:6px 0;border-collapse:collapse;font-size:13px">
{{ range .Labels.SortedPairs }}${row('{{ .Value }}')}{{ end }}
{{ range (.Annotations.Remove (stringSlice "summary" "description")).SortedPairs }}${row(linkOrText)}{{ end }}
</table>
<div style="font-size:13px;${muted}">Started {{ date ${timeLayout} .StartsAt }}
{{- if eq .Status "resolved" }}, resolved {{ date ${timeLayout} .EndsAt }}{{ end }}
{{- with .GeneratorURL }} &middot; <a href="{{ . }}">Source</a>{{ end }}</div>
</div>
{{ end }}{{ end }}`;

const row = (value: string): string =>
  `<tr><td valign="top" style="padding-right:12px;white-space:nowrap;${muted}">{{ .Name }}</td><td>${value}</td></tr>\n`;

const linkOrText =
  '{{ if match "^https?://[^ ]+$" .Value }}<a href="{{ .Value }}">{{ .Value }}</a>{{ else }}{{ .Value }}{{ end }}';

export const emailHtml: string = `<!DOCTYPE html>
<html lang="en">
<head>
<meta charset="utf-8">
<meta name="viewport" content="width=device-width">
<title>{{ template "__subject" . }}</title>
</head>
<body style="margin:0;padding:16px;background:#ffffff;color:#1f2328;font:14px/1.5 system-ui,Arial,sans-serif">
<div style="max-width:680px;margin:0 auto;overflow-wrap:anywhere">
<h1 style="margin:0 0 4px;font-size:20px">{{ or (join " " .GroupLabels.Values) .CommonLabels.alertname "Alerts" }}</h1>
<a href="{{ template "__alertmanagerURL" . }}">View or silence these alerts</a>
${section('Firing', '#cf222e')}
${section('Resolved', '#1a7f37')}
<p style="font-size:12px;${muted}">Sent by Torchring</p>
</div>
</body>
</html>
`;
