import assert from 'node:assert/strict';
import test from 'node:test';
import { emptyOutcome, noVerdict } from '../../storage/ingest/index.ts';
import { SampleVerdict } from '../../storage/tsdb/index.ts';
import { writeError } from './write_error.ts';

test('a rule gets the error of its own samples, and of all samples if there are no verdicts', () => {
  const { ok, conflict, limited } = SampleVerdict;
  const outcome = {
    ...emptyOutcome(),
    limited: 2,
    unavailable: 2,
    firstError: 'limit',
    unavailableReason: 'down',
  };
  const verdicts = Uint8Array.of(ok, conflict, ok, limited, limited, noVerdict, noVerdict);
  assert.deepEqual(
    [0, 2, 4].map((from) => writeError({ ...outcome, verdicts }, from, from + 2)?.message),
    [undefined, 'limit', '1 samples were not stored: down'],
  );
  assert.equal(writeError(outcome, 0, 2)?.message, '2 samples were not stored: down');
});
