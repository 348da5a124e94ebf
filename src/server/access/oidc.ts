/** OpenID Connect: the authorization code flow with PKCE for browsers, and ID tokens as bearer tokens. Loaded on first use. */
import { decodeJwt, type JWTPayload } from 'jose';
import * as client from 'openid-client';
import type { Clock } from '../../lib/base/index.ts';
import type { OidcSettings } from './access_file.ts';
import { Denial } from './denial.ts';
import type { Identity } from './identity.ts';
import { type Claims, claimAt, identityOf } from './oidc_claims.ts';
import { reasonOf } from './oidc_errors.ts';
import { SigningKeys } from './oidc_keys.ts';

const timeoutSeconds = 10;
/** How far the provider's clock may be ahead. */
const clockSkewSeconds = 60;

/** What the browser keeps while it is at the provider. */
export interface PendingLogin {
  readonly state: string;
  readonly nonce: string;
  readonly verifier: string;
  readonly redirectUri: string;
}

export class OidcProvider {
  readonly keys: SigningKeys;
  readonly #config: client.Configuration;
  readonly #clock: Clock;

  private constructor(config: client.Configuration, clock: Clock) {
    this.#config = config;
    this.#clock = clock;
    this.keys = new SigningKeys(new URL(config.serverMetadata().jwks_uri ?? ''), clock);
  }

  /** Rejects with Denial. */
  static async discover(settings: OidcSettings, secret: string, clock: Clock): Promise<OidcProvider> {
    const issuer = new URL(settings.issuer);
    const authentication = secret === '' ? client.None() : client.ClientSecretBasic(secret);
    const execute = issuer.protocol === 'http:' ? [client.allowInsecureRequests] : [];
    try {
      const options = { execute, timeout: timeoutSeconds };
      const metadata = { [client.clockTolerance]: clockSkewSeconds };
      const config = await client.discovery(issuer, settings.clientId, metadata, authentication, options);
      return new OidcProvider(config, clock);
    } catch (cause) {
      throw new Denial(
        502,
        `failed to reach the OpenID Connect provider ${settings.issuer}: ${reasonOf(cause)}`,
        { cause },
      );
    }
  }

  async begin(
    settings: OidcSettings,
    redirectUri: string,
  ): Promise<{ readonly url: string; readonly pending: PendingLogin }> {
    const [state, nonce, verifier] = [
      client.randomState(),
      client.randomNonce(),
      client.randomPKCECodeVerifier(),
    ];
    // Some providers refuse a scope that they do not know.
    const { scopes_supported: supported = [] } = this.#config.serverMetadata();
    const scopes =
      settings.scopes ?? ['profile', 'email', 'groups'].filter((scope) => supported.includes(scope));
    const url = client.buildAuthorizationUrl(this.#config, {
      redirect_uri: redirectUri,
      scope: [...new Set(['openid', ...scopes])].join(' '),
      state,
      nonce,
      code_challenge: await client.calculatePKCECodeChallenge(verifier),
      code_challenge_method: 'S256',
    });
    return { url: url.href, pending: { state, nonce, verifier, redirectUri } };
  }

  /** `search` is the query of the provider's redirect. Rejects with Denial. */
  async finish(settings: OidcSettings, pending: PendingLogin, search: string): Promise<Identity> {
    const claims = await this.#redeem(pending, search, settings.groupsClaim).catch((cause: unknown) => {
      throw new Denial(401, `the OpenID Connect login failed: ${reasonOf(cause)}`, { cause });
    });
    return identityOf(claims, settings);
  }

  async #redeem(
    { state, nonce, verifier, redirectUri }: PendingLogin,
    search: string,
    groupsClaim: string,
  ): Promise<Claims> {
    const config = this.#config;
    const checks = { expectedState: state, expectedNonce: nonce, pkceCodeVerifier: verifier };
    const tokens = await client.authorizationCodeGrant(config, new URL(redirectUri + search), checks);
    const idToken = tokens.claims() as client.IDToken;
    const hasGroups = (claims: Claims): boolean => claimAt(claims, groupsClaim) !== undefined;
    // Some providers put only the subject into the ID token.
    // Others include the address, but say only in the user info whether it is verified.
    const lacksProof = groupsClaim === 'email' && idToken['email_verified'] === undefined;
    const needsMore =
      (!hasGroups(idToken) || lacksProof) && config.serverMetadata().userinfo_endpoint !== undefined;
    const more = needsMore ? await client.fetchUserInfo(config, tokens.access_token, idToken.sub) : {};
    const claims = { ...more, ...idToken };
    if (hasGroups(claims)) return claims;
    // By default, Keycloak puts roles only into the access token. Like the ID token, it came straight from the provider.
    const accessToken = payloadOf(tokens.access_token);
    return accessToken.sub === idToken.sub ? { ...accessToken, ...claims } : claims;
  }

  /** Undefined unless the provider signed the token for this client, and it has not expired. Rejects with Denial. */
  async verify(settings: OidcSettings, token: string): Promise<Identity | undefined> {
    const claims = payloadOf(token);
    const { iss, aud, sub, exp, nbf = 0 } = claims;
    const nowSeconds = this.#clock.nowMs() / 1000;
    const isForUs = iss === this.#config.serverMetadata().issuer && [aud].flat().includes(settings.clientId);
    const isCurrent = typeof exp === 'number' && exp > nowSeconds && nbf <= nowSeconds + clockSkewSeconds;
    // The signature comes last, so that a token that no key could make valid gets 401 rather than 503.
    const isValid = isForUs && isCurrent && sub !== undefined && (await this.keys.haveSigned(token));
    return isValid ? identityOf(claims, settings) : undefined;
  }
}

/** Does not check the signature. Empty if the token is not a JWT. */
function payloadOf(token: string): JWTPayload {
  try {
    return decodeJwt(token);
  } catch {
    return {};
  }
}
