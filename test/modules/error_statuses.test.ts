import assert from 'node:assert/strict';
import test from 'node:test';
import { ProposalError, proposalErrorCodes } from '../../src/cluster/index.ts';
import { statusOfError } from '../../src/server/api/errors.ts';

test('a Raft command that may succeed later is 503, so that clients retry', () => {
  const { noLeader, uncertain, stopped, tooLarge } = proposalErrorCodes;
  const statuses = [noLeader, uncertain, stopped, tooLarge].map((code) =>
    statusOfError(new ProposalError(code, '')),
  );
  assert.deepEqual(statuses, [503, 503, 503, 500]);
});
