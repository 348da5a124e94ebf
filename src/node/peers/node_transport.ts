/** Actor messages between nodes over the cluster's Deliver call: one way, a reply is a message of its own. */
import { create } from '@bufbuild/protobuf';
import { EnvelopeSchema } from '../../../proto/gen/torchring/v1/node_pb.ts';
import type { ClusterParts } from '../../cluster/index.ts';
import type { NodeTransport } from '../../lib/runtime/index.ts';

const deliverDeadlineMs = 5_000;

export class ClusterTransport implements NodeTransport {
  readonly #cluster: ClusterParts<'nodeId' | 'peers'>;

  constructor(cluster: ClusterParts<'nodeId' | 'peers'>) {
    this.#cluster = cluster;
  }

  async send(nodeId: string, envelope: Uint8Array): Promise<void> {
    const message = create(EnvelopeSchema, { from: this.#cluster.nodeId, payload: envelope });
    await this.#cluster.peers.client(nodeId).deliver(message, { deadlineMs: deliverDeadlineMs });
  }

  onReceive(handler: (fromNodeId: string, envelope: Uint8Array) => void): void {
    this.#cluster.peers.handle({
      deliver: ({ payload }, { from }) => {
        handler(from, payload);
        return Promise.resolve(create(EnvelopeSchema, { from: this.#cluster.nodeId }));
      },
    });
  }
}
