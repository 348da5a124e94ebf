/** Refuses requests for unknown host names. A web page whose name is pointed at this node would count as its own origin. */
import { isIP } from 'node:net';
import type { FastifyInstance } from 'fastify';
import { plainError } from './refusals.ts';

const normalized = (name: string): string => name.toLowerCase().replace(/^\[(.*)\]$|\.$/, '$1');

/** Covers every route of the listener. Call before any route is added. */
export function refuseUnknownHosts(app: FastifyInstance, names: readonly string[]): void {
  const known = new Set(names.map(normalized));
  app.addHook('onRequest', ({ headers }, reply, done) => {
    // Browsers always send the header, and resolve neither an address nor localhost through DNS.
    const name = normalized((headers.host ?? 'localhost').replace(/:\d*$/, ''));
    if (known.has(name) || isIP(name) !== 0 || /(^|\.)localhost$/.test(name)) return done();
    plainError(
      reply,
      403,
      `unknown host ${JSON.stringify(name)}; --web.allowed-host names those that this node serves`,
    );
  });
}
