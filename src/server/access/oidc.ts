/** OpenID Connect: the authorization code flow with PKCE for browsers, and ID tokens as bearer tokens. Loaded on first use. */
import { createRemoteJWKSet, jwtVerify } from 'jose';
import * as client from 'openid-client';
import { errorText } from '../../lib/base/index.ts';
import type { OidcSettings } from './access_file.ts';
import type { Identity } from './authenticator.ts';
import { Denial } from './denial.ts';

const timeoutSeconds = 10;

/** What the browser keeps while it is at the provider. */
export interface PendingLogin {
  readonly state: string;
  readonly nonce: string;
  readonly verifier: string;
  readonly redirectUri: string;
}

export class OidcProvider {
  readonly #settings: OidcSettings;
  readonly #config: client.Configuration;
  readonly #keys: ReturnType<typeof createRemoteJWKSet>;

  private constructor(settings: OidcSettings, config: client.Configuration) {
    this.#settings = settings;
    this.#config = config;
    this.#keys = createRemoteJWKSet(new URL(config.serverMetadata().jwks_uri ?? ''));
  }

  /** Rejects with Denial. */
  static async discover(settings: OidcSettings, secret: string): Promise<OidcProvider> {
    const issuer = new URL(settings.issuer);
    const authentication = secret === '' ? client.None() : client.ClientSecretBasic(secret);
    const execute = issuer.protocol === 'http:' ? [client.allowInsecureRequests] : [];
    try {
      const options = { execute, timeout: timeoutSeconds };
      return new OidcProvider(
        settings,
        await client.discovery(issuer, settings.clientId, {}, authentication, options),
      );
    } catch (cause) {
      throw new Denial(
        502,
        `failed to reach the OpenID Connect provider ${settings.issuer}: ${reasonOf(cause)}`,
        { cause },
      );
    }
  }

  async begin(redirectUri: string): Promise<{ readonly url: string; readonly pending: PendingLogin }> {
    const [state, nonce, verifier] = [
      client.randomState(),
      client.randomNonce(),
      client.randomPKCECodeVerifier(),
    ];
    // Some providers refuse a scope that they do not know.
    const { scopes_supported: supported = [] } = this.#config.serverMetadata();
    const scopes = ['profile', 'email', 'groups'].filter((scope) => supported.includes(scope));
    const url = client.buildAuthorizationUrl(this.#config, {
      redirect_uri: redirectUri,
      scope: ['openid', ...scopes].join(' '),
      state,
      nonce,
      code_challenge: await client.calculatePKCECodeChallenge(verifier),
      code_challenge_method: 'S256',
    });
    return { url: url.href, pending: { state, nonce, verifier, redirectUri } };
  }

  /** `search` is the query of the provider's redirect. Rejects with Denial. */
  async finish({ state, nonce, verifier, redirectUri }: PendingLogin, search: string): Promise<Identity> {
    const config = this.#config;
    try {
      const checks = { expectedState: state, expectedNonce: nonce, pkceCodeVerifier: verifier };
      const tokens = await client.authorizationCodeGrant(config, new URL(redirectUri + search), checks);
      const claims = tokens.claims() as client.IDToken;
      // Some providers put only the subject into the ID token.
      const needsMore =
        !(this.#settings.groupsClaim in claims) && config.serverMetadata().userinfo_endpoint !== undefined;
      const more = needsMore ? await client.fetchUserInfo(config, tokens.access_token, claims.sub) : {};
      return this.#identity({ ...more, ...claims });
    } catch (cause) {
      throw new Denial(401, `the OpenID Connect login failed: ${reasonOf(cause)}`, { cause });
    }
  }

  /** Undefined unless the provider signed the token for this client, and it has not expired. */
  async verify(token: string): Promise<Identity | undefined> {
    const { issuer } = this.#config.serverMetadata();
    const expected = { issuer, audience: this.#settings.clientId, requiredClaims: ['exp', 'sub'] };
    const verified = await jwtVerify(token, this.#keys, expected).catch(() => undefined);
    return verified && this.#identity(verified.payload);
  }

  #identity(claims: Readonly<Record<string, unknown>>): Identity {
    const { issuer, groupsClaim, groups } = this.#settings;
    const given = [claims[groupsClaim]].flat();
    const email = claims['email_verified'] === false ? undefined : claims['email'];
    const name = [email, claims['preferred_username'], claims['sub']].find((one) => typeof one === 'string');
    // A user may have hundreds of groups, so only those of the access file are kept.
    const known = groups.map((group) => group.name).filter((group) => given.includes(group));
    return { via: 'oidc', name: String(name), issuer, groups: known };
  }
}

function reasonOf(error: unknown): string {
  const { error: code, cause } = error as { error?: unknown; cause?: unknown };
  if (typeof code === 'string') return code;
  return errorText(cause instanceof Error ? cause : error);
}
