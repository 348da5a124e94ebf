/** Lets an admin list the owners of stored documents, and transfer or delete all documents of one. */
import type { FastifyInstance, FastifyRequest } from 'fastify';
import { badParam, needs, noteChange, Params, sendData } from '../../server/api/index.ts';
import { type NodeApi, withRules } from './node_api.ts';

function required(request: FastifyRequest, name: string): string {
  const value = Params.of(request).text(name);
  if (value === undefined) throw badParam(name, 'it is required');
  return value;
}

export function ownerRoutes(api: FastifyInstance, node: NodeApi): void {
  const assertAllowed = (): void => {
    // Without the file, every client is an admin and every document is orphaned.
    if (node.flags.webAccessFile === '') throw badParam('owner', 'this node has no --web.access.file');
  };
  api.get('/owners', needs.admin(), async (_request, reply) =>
    sendData(reply, await withRules(node).inventory.list()),
  );
  api.post('/owners/transfer', needs.admin('transfer_documents'), async (request, reply) => {
    assertAllowed();
    const [owner, to] = [required(request, 'owner'), required(request, 'to')];
    noteChange(request, { owner, to });
    return sendData(reply, await withRules(node).inventory.transfer(owner, to));
  });
  api.post('/owners/delete', needs.admin('delete_documents'), async (request, reply) => {
    assertAllowed();
    const owner = required(request, 'owner');
    noteChange(request, { owner });
    return sendData(reply, await withRules(node).inventory.delete(owner));
  });
}
