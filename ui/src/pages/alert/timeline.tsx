import { Button, Textarea } from '@mantine/core';
import { useClipboard } from '@mantine/hooks';
import { baseUrl } from '../../api/client.ts';
import { Card, ShowMore } from '../../components/layout.tsx';
import { MaybeLink } from '../../components/values.tsx';
import { alertLink } from '../../lib/alert_link.ts';
import { formatTime } from '../../lib/time.ts';
import { useTimeZone } from '../../lib/url_state.ts';
import { toMarkdown } from './events.ts';
import type { Incident } from './use_incident.ts';

export function Timeline({ incident }: { incident: Incident }) {
  const { events, caveats, labels, firing } = incident;
  const [zone] = useTimeZone();
  const clipboard = useClipboard();
  const markdown = toMarkdown(incident, baseUrl + alertLink(labels, firing.firedAt ?? firing.activeAt), zone);
  const copy = (
    <Button size="compact-sm" onClick={() => clipboard.copy(markdown)}>
      {clipboard.copied ? 'Copied' : 'Copy as Markdown'}
    </Button>
  );
  const times = events.map(({ timeMs }) => formatTime(timeMs, zone).split(' '));
  return (
    <Card title="Timeline" aside={copy}>
      <section className="alert-section padded" aria-label="Timeline">
        {/* Browsers offer the clipboard only to HTTPS and localhost. */}
        {clipboard.error && (
          <Textarea
            label="Copy this text"
            readOnly
            autoFocus
            rows={8}
            value={markdown}
            onFocus={(event) => event.target.select()}
          />
        )}
        <ShowMore items={events} first={50}>
          {({ tone, text, note }, at) => (
            <div key={at} className="alert-event" data-tone={tone}>
              {times[at]?.[0] !== times[at - 1]?.[0] && (
                <small className="muted">
                  {times[at]?.[0]}, {zone}
                </small>
              )}
              <time className="muted">{times[at]?.[1]}</time>
              <i />
              <p>
                {text}
                {note && (
                  <>
                    : <MaybeLink text={note} />
                  </>
                )}
              </p>
            </div>
          )}
        </ShowMore>
        {caveats.map((text) => (
          <p key={text} className="muted">
            {text}
          </p>
        ))}
      </section>
    </Card>
  );
}
