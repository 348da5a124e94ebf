/** Parses responses of the EC2 Query API. Loaded on first use. */
import { ApiError } from '../errors.ts';
import { xmlParser } from '../xml_reply.ts';

const parse = xmlParser<Record<string, unknown>>({ isArray: (name) => name === 'item' });

export function parseResponse<T>(action: string, text: string): T {
  // Validation rejects a truncated list, which would otherwise drop targets.
  const response = parse(text, true)[`${action}Response`] as T | undefined;
  if (response === undefined) throw new ApiError(0, `the response to ${action} is not from the EC2 API`);
  return response;
}
