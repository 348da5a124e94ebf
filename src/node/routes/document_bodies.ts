import type { FastifyInstance, FastifyRequest } from 'fastify';
import { CodedError, errorText } from '../../lib/base/index.ts';
import { ConfigError } from '../../lib/config/index.ts';
import { ApiError, documentStatus } from '../../server/api/index.ts';

interface Options {
  readonly bytesMax: number;
  /** The message for a larger body. */
  readonly tooLarge: string;
  /** The message for every request, if the API is disabled. */
  readonly refusal: string | undefined;
}

/** Prepares a plugin whose routes take a stored document as their body. */
export function acceptDocuments(api: FastifyInstance, { bytesMax, tooLarge, refusal }: Options): void {
  // curl sends a file as a form, unless it is told otherwise.
  api.removeAllContentTypeParsers();
  api.addContentTypeParser(
    '*',
    { parseAs: 'buffer', bodyLimit: bytesMax },
    async (_: FastifyRequest, body: Buffer) => body,
  );
  api.setErrorHandler((error) => {
    if (error instanceof ConfigError) throw new ApiError('bad_data', error.message);
    const status = documentStatus(error);
    if (status === 413) throw new ApiError('bad_data', tooLarge);
    throw status === 403 || status === 412 ? new ApiError('bad_data', errorText(error), { status }) : error;
  });
  api.addHook('onRequest', async () => {
    if (refusal !== undefined) throw new CodedError('forbidden', refusal);
  });
}
