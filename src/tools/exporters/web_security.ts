/** TLS and authentication from `--web.config.file`. Loaded only when that flag is given. */
import type { RequestListener, Server } from 'node:http';
import type { Logger } from '../../lib/base/index.ts';
import { checkAccess, WebSettings, webServer } from '../../server/web/index.ts';

const limits = { readTimeoutMs: 300_000, connectionsMax: 4096 };

export function securedServer(file: string, log: Logger, handle: RequestListener): Server {
  const settings = new WebSettings(file, log);
  return webServer(settings, limits, (request, response) => {
    checkAccess(settings, request, (name, value) => response.setHeader(name, value))
      .then((refusal) => {
        if (refusal === undefined) handle(request, response);
        else response.writeHead(refusal.status, { 'content-type': 'text/plain' }).end(`${refusal.text}\n`);
      })
      .catch((error: unknown) => {
        log.error({ err: error }, 'Failed to authenticate a request');
        response.destroy();
      });
  });
}
