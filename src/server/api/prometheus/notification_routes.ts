/** /api/v1/notifications, and its live form with server-sent events. */

import type { FastifyInstance } from 'fastify';
import { needs, permitOf } from '../access.ts';
import type { Notification, PrometheusBackend } from '../backend.ts';
import { goJson } from '../go_json.ts';
import { whenOver } from '../request_pool.ts';
import { sendData } from '../respond.ts';

/** A listener with more unread bytes than this is disconnected. */
const unreadBytesMax = 64 * 1024;

/** The live stream ends with the connection. With too many listeners, the response is 204. */
export function registerNotificationRoutes(app: FastifyInstance, backend: PrometheusBackend): void {
  app.get('/notifications', needs.viewer, (_request, reply) => sendData(reply, backend.notifications.list()));
  app.get('/notifications/live', needs.viewer, (request, reply) => {
    const { consumer = '' } = permitOf(request);
    const { raw } = reply;
    const waiting: Notification[] = [];
    let isOpen = false;
    const tell = (notification: Notification): void => {
      if (!isOpen) waiting.push(notification);
      else if (raw.writableLength > unreadBytesMax) raw.destroy();
      else raw.write(`data: ${goJson(notification)}\n\n`);
    };
    const unsubscribe = backend.notifications.subscribe(tell, consumer);
    reply.headers({ 'content-type': 'text/event-stream', 'cache-control': 'no-cache' });
    if (unsubscribe === undefined) {
      app.onPoolRefusal?.('live_notifications', consumer);
      return reply.code(204).send();
    }
    reply.hijack();
    whenOver(reply, unsubscribe);
    raw.writeHead(200, Object.fromEntries(Object.entries(reply.getHeaders())) as Record<string, string>);
    raw.flushHeaders();
    isOpen = true;
    for (const notification of waiting) tell(notification);
    return reply;
  });
}
