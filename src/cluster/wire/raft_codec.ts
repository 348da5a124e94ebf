/** Encodes and decodes Raft and bootstrap messages. */
import { create } from '@bufbuild/protobuf';
import {
  BootstrapMessageSchema,
  type RaftBatch,
  type RaftBatchResponse,
  RaftBatchResponseSchema,
  RaftBatchSchema,
  RaftMessageSchema,
  type BootstrapMessage as WireBootstrap,
  type RaftEntry as WireEntry,
  type RaftMessage as WireMessage,
} from '../../../proto/gen/torchring/v1/raft_pb.ts';
import { ClusterFormatError } from '../../lib/rpc/index.ts';
import type { BootstrapBody, BootstrapMessage } from '../raft/bootstrap_types.ts';
import { isRaftId } from '../raft/raft_id.ts';
import type { Entry, RaftBody, RaftMessage } from '../raft/types.ts';

const participantsMax = 1_000;

type WireBody = WireMessage['body'];

function bodyToWire(body: RaftBody): WireBody {
  // `create` fills in the oneof's members, so the cast only marks these values as initializers.
  const wire = (value: unknown): WireBody => value as WireBody;
  switch (body.kind) {
    case 'voteRequest': {
      const { preVote, lastIndex, lastTerm, transfer, markedIndex = 0 } = body;
      return wire({
        case: 'voteRequest',
        value: {
          preVote,
          lastIndex: BigInt(lastIndex),
          lastTerm: BigInt(lastTerm),
          transfer,
          markedIndex: BigInt(markedIndex),
        },
      });
    }
    case 'voteResponse':
      return wire({ case: 'voteResponse', value: { preVote: body.preVote, granted: body.granted } });
    case 'append':
      return wire({
        case: 'append',
        value: {
          previousIndex: BigInt(body.previousIndex),
          previousTerm: BigInt(body.previousTerm),
          commitIndex: BigInt(body.commitIndex),
          entries: body.entries.map(({ index, term, command, voters = [] }) => ({
            index: BigInt(index),
            term: BigInt(term),
            command,
            voters: [...voters],
          })),
        },
      });
    case 'appendResponse':
      return wire({
        case: 'appendResponse',
        value: { rejected: body.rejected, matchIndex: BigInt(body.matchIndex) },
      });
    case 'snapshot': {
      const { lastIndex, lastTerm, voters, state } = body.snapshot;
      return wire({
        case: 'snapshot',
        value: { lastIndex: BigInt(lastIndex), lastTerm: BigInt(lastTerm), voters: [...voters], state },
      });
    }
    case 'timeoutNow':
      return wire({ case: 'timeoutNow', value: {} });
  }
}

/** Messages of one group to one peer. */
export function raftToWire(
  groupId: string,
  messages: readonly RaftMessage[],
  unlistedIncarnation: number,
): RaftBatch {
  return create(RaftBatchSchema, {
    groupId,
    messages: messages.map(messageToWire),
    unlistedIncarnation: BigInt(unlistedIncarnation),
  });
}

/** The replies to the sender of a batch. */
export function raftResponseToWire(
  messages: readonly RaftMessage[],
  unlistedIncarnation: number,
): RaftBatchResponse {
  return create(RaftBatchResponseSchema, {
    messages: messages.map(messageToWire),
    unlistedIncarnation: BigInt(unlistedIncarnation),
  });
}

function messageToWire({ from, to, term, sentMs, body }: RaftMessage): WireMessage {
  const numbers = { term: BigInt(term), sentMs: BigInt(sentMs) };
  return create(RaftMessageSchema, { from, to, ...numbers, body: bodyToWire(body) });
}

/** Throws ClusterFormatError. */
export function raftFromWire(batch: Pick<RaftBatch, 'messages'>): RaftMessage[] {
  return batch.messages.map(({ from, to, term, sentMs, body }) => {
    checkId(from);
    return { from, to, term: Number(term), sentMs: Number(sentMs), body: bodyFromWire(body) };
  });
}

function entryFromWire({ index, term, command, voters }: WireEntry): Entry {
  voters.forEach(checkId);
  const entry = { index: Number(index), term: Number(term), command };
  return voters.length === 0 ? entry : { ...entry, voters };
}

function bodyFromWire(body: WireBody): RaftBody {
  switch (body.case) {
    case 'voteRequest': {
      const { preVote, transfer } = body.value;
      const last = { lastIndex: Number(body.value.lastIndex), lastTerm: Number(body.value.lastTerm) };
      const markedIndex = Number(body.value.markedIndex);
      return { kind: 'voteRequest', preVote, ...last, transfer, ...(markedIndex > 0 && { markedIndex }) };
    }
    case 'voteResponse':
      return { kind: 'voteResponse', preVote: body.value.preVote, granted: body.value.granted };
    case 'append': {
      const previousIndex = Number(body.value.previousIndex);
      const entries = body.value.entries.map(entryFromWire);
      for (const [i, { index }] of entries.entries()) {
        if (index !== previousIndex + 1 + i) throw new ClusterFormatError(`entry ${index} out of order`);
      }
      const previousTerm = Number(body.value.previousTerm);
      return {
        kind: 'append',
        previousIndex,
        previousTerm,
        commitIndex: Number(body.value.commitIndex),
        entries,
      };
    }
    case 'appendResponse': {
      const { rejected, matchIndex } = body.value;
      return { kind: 'appendResponse', rejected, matchIndex: Number(matchIndex) };
    }
    case 'snapshot': {
      const { lastIndex, lastTerm, voters, state } = body.value;
      voters.forEach(checkId);
      return {
        kind: 'snapshot',
        snapshot: { lastIndex: Number(lastIndex), lastTerm: Number(lastTerm), voters, state },
      };
    }
    case 'timeoutNow':
      return { kind: 'timeoutNow' };
    case 'snapshotPart':
      throw new ClusterFormatError('unexpected part of a Raft snapshot');
    case undefined:
      throw new ClusterFormatError('a raft message of a kind that this version does not know');
  }
}

function bootstrapBodyToWire(body: BootstrapBody): WireBootstrap['body'] {
  const wire = (value: unknown): WireBootstrap['body'] => value as WireBootstrap['body'];
  switch (body.kind) {
    case 'proposal': {
      const { bootstrapId, coordinator, participants, voters } = body.proposal;
      return wire({
        case: 'proposal',
        value: { bootstrapId, coordinator, participants: [...participants], voters: [...voters] },
      });
    }
    case 'promise': {
      const { bootstrapId, promised, groupId } = body;
      return wire({ case: 'promise', value: { bootstrapId, promised, groupId } });
    }
    case 'query':
      return wire({ case: 'query', value: { bootstrapId: body.bootstrapId } });
    case 'outcome':
      return wire({ case: 'outcome', value: { bootstrapId: body.bootstrapId, committed: body.committed } });
  }
}

export function bootstrapToWire({ from, to, body }: BootstrapMessage): WireBootstrap {
  return create(BootstrapMessageSchema, { from, to, body: bootstrapBodyToWire(body) });
}

/** Throws ClusterFormatError. */
export function bootstrapFromWire({ from, to, body }: WireBootstrap): BootstrapMessage {
  checkId(from);
  switch (body.case) {
    case 'proposal': {
      const { bootstrapId, coordinator, participants, voters } = body.value;
      if (participants.length > participantsMax) throw new ClusterFormatError('too many participants');
      for (const id of [coordinator, ...participants, ...voters]) checkId(id);
      return {
        from,
        to,
        body: { kind: 'proposal', proposal: { bootstrapId, coordinator, participants, voters } },
      };
    }
    case 'promise': {
      const { bootstrapId, promised, groupId } = body.value;
      return { from, to, body: { kind: 'promise', bootstrapId, promised, groupId } };
    }
    case 'query':
      return { from, to, body: { kind: 'query', bootstrapId: body.value.bootstrapId } };
    case 'outcome':
      return {
        from,
        to,
        body: { kind: 'outcome', bootstrapId: body.value.bootstrapId, committed: body.value.committed },
      };
    case undefined:
      throw new ClusterFormatError('unknown type of bootstrap message');
  }
}

function checkId(id: string): void {
  if (!isRaftId(id))
    throw new ClusterFormatError(`invalid Raft member ID: ${JSON.stringify(id.slice(0, 80))}`);
}
