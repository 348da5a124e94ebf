/** Keeps routes that a second listener serves as closed as the address of their own listener makes them. */
import { BlockList, isIPv6 } from 'node:net';
import type { FastifyInstance } from 'fastify';
import { permitOf, plainError } from '../api/index.ts';
import { anonymousName } from './access_file.ts';

const loopback = new BlockList();
loopback.addSubnet('127.0.0.0', 8);
loopback.addAddress('::1', 'ipv6');

/**
 * Serves a request of `scope` if it could have gone to the own listener, whose address `boundTo` returns, or if it has
 * a credential. What counts is the address at which the request arrived, never that of its client.
 */
export function guardSecondPath(scope: FastifyInstance, flag: string, boundTo: () => string): void {
  scope.addHook('onRequest', (request, reply, done) => {
    const own = boundTo();
    const arrival = (request.socket.localAddress ?? '').replace(/^::ffff:/, '');
    const reachesOwn =
      ['', '0.0.0.0', '::', arrival].includes(own) ||
      loopback.check(arrival, isIPv6(arrival) ? 'ipv6' : 'ipv4');
    const { user = anonymousName } = permitOf(request);
    if (reachesOwn || user !== anonymousName || request.routeOptions.config.access?.role === 'anyone')
      return done();
    plainError(
      reply,
      403,
      `--${flag} limits this API to ${own}; at other addresses it needs a user of --web.access.file`,
    );
  });
}
