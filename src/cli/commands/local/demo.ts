/** What `torchring local` sets up without an app or a receiver, so that the alerting pages have something to show. */
import { errorText } from '../../../lib/base/index.ts';
import type { LocalNode } from './layout.ts';

export const demoRules = `groups:
  - name: demonstration
    rules:
      - alert: Demonstration
        expr: vector(1)
        labels: { severity: info }
        annotations:
          summary: This alert is a demonstration. It always fires, and nothing is wrong.
          description: Try silencing it. To end it, delete rules/demonstration.yml in the data directory.
`;

const silenceAuthor = 'torchring local';
const silenceMs = 24 * 3_600_000;

/** Adds a silence that matches no real alert, unless an earlier start's is still active. */
export async function addDemoSilence({ alertmanagerPort }: LocalNode): Promise<void> {
  const url = `http://127.0.0.1:${alertmanagerPort}/api/v2/silences`;
  const signal = AbortSignal.timeout(5_000);
  try {
    const known = (await (await fetch(url, { signal })).json()) as {
      createdBy: string;
      status: { state: string };
    }[];
    if (known.some(({ createdBy, status }) => createdBy === silenceAuthor && status.state === 'active'))
      return;
    const body = JSON.stringify({
      matchers: [{ name: 'instance', value: 'example.invalid:9100', isRegex: false }],
      startsAt: new Date().toISOString(),
      endsAt: new Date(Date.now() + silenceMs).toISOString(),
      createdBy: silenceAuthor,
      comment: 'A demonstration: maintenance of a host that does not exist.',
    });
    const response = await fetch(url, {
      method: 'POST',
      body,
      headers: { 'content-type': 'application/json' },
      signal,
    });
    // An access file may let anonymous users read, but not silence.
    if (!response.ok && response.status !== 401) throw new Error(await response.text());
  } catch (error) {
    process.stderr.write(`torchring: failed to add the demonstration silence: ${errorText(error)}\n`);
  }
}
