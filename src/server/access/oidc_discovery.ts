/** Keeps the discovered OpenID Connect provider across reloads, so that a reload does not depend on the provider being up. */
import type { Clock } from '../../lib/base/index.ts';
import type { OidcSettings } from './access_file.ts';
import type { OidcProvider } from './oidc.ts';

interface Discovered {
  /** The issuer and the client's credentials. */
  readonly client: string;
  /** A new object after each reload. */
  settings: OidcSettings;
  provider: Promise<OidcProvider>;
}

export class OidcDiscovery {
  readonly #clock: Clock;
  #current: Discovered | undefined;

  constructor(clock: Clock) {
    this.#clock = clock;
  }

  /** Rejects with Denial; the next call tries again. */
  provider(settings: OidcSettings, secret: string): Promise<OidcProvider> {
    const client = JSON.stringify([settings.issuer, settings.clientId, secret]);
    if (this.#current?.client !== client) {
      const provider = this.#discover(settings, secret);
      this.#current = { client, settings, provider };
      provider.catch(() => {
        if (this.#current?.provider === provider) this.#current = undefined;
      });
    } else if (this.#current.settings !== settings) {
      this.#current.settings = settings;
      void this.#renew(this.#current, secret);
    }
    return this.#current.provider;
  }

  /** Picks up changed endpoints and keys, if the provider responds. */
  async #renew(current: Discovered, secret: string): Promise<void> {
    const renewed = await this.#discover(current.settings, secret).catch(() => undefined);
    if (renewed !== undefined && (await renewed.keys.refresh())) current.provider = Promise.resolve(renewed);
  }

  async #discover(settings: OidcSettings, secret: string): Promise<OidcProvider> {
    return (await import('./oidc.ts')).OidcProvider.discover(settings, secret, this.#clock);
  }
}
