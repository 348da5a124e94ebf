/** Sending to external Alertmanagers, as work on which peers give a second opinion. */
import { hash } from 'node:crypto';
import type { PostClient } from '../../alerts/alertmanager/index.ts';
import type { Destination, OutsideWork } from '../../lib/base/index.ts';
import { shownUrl } from '../../lib/http/index.ts';

type Receivers = () => readonly { readonly url: string; readonly client: PostClient }[];

/** A URL may contain a password. */
const nameOf = (url: string): string => hash('sha256', url);

export class AlertmanagerTrials implements OutsideWork {
  readonly #receivers: Receivers;
  /** The URLs whose latest request got no response. */
  #silent = new Set<string>();

  constructor(receivers: Receivers) {
    this.#receivers = receivers;
  }

  /** Returns a client whose failures are noted. */
  watch(client: PostClient): PostClient {
    const post: PostClient['post'] = async (url, ...rest) => {
      try {
        const response = await client.post(url, ...rest);
        this.#silent.delete(url);
        return response;
      } catch (error) {
        if (!this.#silent.has(url)) this.#silent = new Set([...this.#silentReceivers(), url]);
        throw error;
      }
    };
    return { ...client, post };
  }

  failing(): Destination[] {
    return this.#silentReceivers().map((url) => ({
      name: nameOf(url),
      title: `the Alertmanager ${shownUrl(url)}`,
    }));
  }

  reachesUrl(url: string, signal: AbortSignal): Promise<boolean> {
    return this.reaches(nameOf(url), signal);
  }

  /** Posts an empty list of alerts. */
  async reaches(name: string, signal: AbortSignal): Promise<boolean> {
    const receiver = this.#receivers().find(({ url }) => nameOf(url) === name);
    const response = await receiver?.client.post(
      receiver.url,
      '[]',
      { 'content-type': 'application/json' },
      signal,
    );
    return response !== undefined && response.status < 300;
  }

  #silentReceivers(): string[] {
    return this.#silent.size === 0
      ? []
      : this.#receivers().flatMap(({ url }) => (this.#silent.has(url) ? url : []));
  }
}
