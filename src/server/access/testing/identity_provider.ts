/** An OpenID Connect provider on loopback, whose claims, keys and outages a test controls. */
import { randomUUID } from 'node:crypto';
import { once } from 'node:events';
import { createServer } from 'node:http';
import type { AddressInfo } from 'node:net';
import { text } from 'node:stream/consumers';
import type { TestContext } from 'node:test';
import { exportJWK, generateKeyPair, SignJWT } from 'jose';

export class IdentityProvider {
  issuer = '';
  /** Paths that get 500. */
  failing: RegExp = /^$/;
  keyRequests = 0;
  idClaims: object = { groups: ['sre'] };
  accessClaims: object = {};
  userInfo: object = {};
  #keys = generateKeyPair('RS256');
  #kid = 'first';

  async listen(context: TestContext): Promise<this> {
    const server = createServer(async (request, response) => {
      const path = request.url ?? '';
      const body = await this.#respond(path, new URLSearchParams(await text(request)));
      response.writeHead(this.failing.test(path) ? 500 : 200, { 'content-type': 'application/json' });
      response.end(JSON.stringify(body));
    });
    await once(server.listen(0, '127.0.0.1'), 'listening');
    context.after(() => server.close().closeAllConnections());
    this.issuer = `http://127.0.0.1:${(server.address() as AddressInfo).port}`;
    return this;
  }

  rotate(kid: string = randomUUID()): void {
    this.#keys = generateKeyPair('RS256');
    this.#kid = kid;
  }

  async sign(claims: object = this.idClaims): Promise<string> {
    return new SignJWT({ iss: this.issuer, aud: 'torchring', sub: 'kim', exp: 2 ** 32, ...claims })
      .setProtectedHeader({ alg: 'RS256', kid: this.#kid })
      .setIssuedAt()
      .sign((await this.#keys).privateKey);
  }

  async #respond(path: string, form: URLSearchParams): Promise<object> {
    const { issuer } = this;
    if (path === '/keys') {
      this.keyRequests++;
      return { keys: [{ ...(await exportJWK((await this.#keys).publicKey)), kid: this.#kid }] };
    }
    if (path === '/userinfo') return { sub: 'kim', ...this.userInfo };
    if (path === '/token') {
      // Tests use the nonce as the authorization code.
      const id_token = await this.sign({ ...this.idClaims, nonce: form.get('code') });
      return { id_token, access_token: await this.sign(this.accessClaims), token_type: 'Bearer' };
    }
    return {
      issuer,
      authorization_endpoint: `${issuer}/authorize`,
      token_endpoint: `${issuer}/token`,
      userinfo_endpoint: `${issuer}/userinfo`,
      jwks_uri: `${issuer}/keys`,
      scopes_supported: ['openid', 'email', 'groups'],
    };
  }
}
